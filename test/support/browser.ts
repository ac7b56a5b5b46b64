// Starts Chromium for tests, and checks pages with axe.
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { type Browser, chromium, type Page } from "playwright-core";

export const CHROMIUM = "/usr/bin/chromium";
/** Chromium opens a browser window for each context, which takes six times the CPU of a context in this build. */
export const HEADLESS_SHELL = "/usr/bin/chromium-headless-shell";

export function launchBrowser(executablePath = CHROMIUM): Promise<Browser> {
  const disabled = ["gpu", "quic", "background-networking", "component-update", "sync"];
  return chromium.launch({
    executablePath,
    // Test clusters have their own CA. With only `ignoreHTTPSErrors`, each new connection fails once and restarts a request.
    args: ["--no-first-run", "--ignore-certificate-errors", ...disabled.map((name) => `--disable-${name}`)],
  });
}

/** Fills in the web UI's sign-in form. @param name "" with a token */
export async function signIn(page: Page, name: string, secret: string): Promise<void> {
  await page.getByLabel("User name").fill(name);
  await page.getByLabel("Password or token").fill(secret);
  await page.getByRole("button", { name: "Sign in" }).click();
}

/** @param rules the ids of the rules to check; all by default */
export async function accessibilityViolations(
  page: Page,
  rules?: readonly string[],
): Promise<readonly string[]> {
  if (await page.evaluate("typeof axe === 'undefined'"))
    await page.evaluate(
      await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"),
    );
  // Describing and transferring the elements that pass takes longer than checking them.
  const options = JSON.stringify({ resultTypes: ["violations"], selectors: false, runOnly: rules });
  const describe = "({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0]?.html)";
  return await page.evaluate(`axe.run(${options}).then(${describe})`);
}
