// Tests open pages of the web UI while the leader of a secured cluster hangs.
// Guards: nothing.
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { accessibilityViolations, launchBrowser, signIn } from "../../support/browser.ts";
import { startTestCluster, type TestCluster } from "../../support/cluster.ts";

const SILENT = "This master does not respond.";

async function startSecured(): Promise<TestCluster> {
  const directory = await mkdtemp(join(tmpdir(), "tepui-ui-failover-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const credentials = join(directory, "credentials");
  await writeFile(credentials, "admin admin-secret admin\n", { mode: 0o600 });
  Object.assign(process.env, { TEPUI_PRINCIPAL: "admin", TEPUI_SECRET: "admin-secret" });
  const cluster = await startTestCluster({ agents: 0, masterFlags: ["--credentials", credentials] });
  onTestFinished(() => cluster.destroy());
  return cluster;
}

async function open(browser: Browser, api: string): Promise<Page> {
  const page = await (await browser.newContext()).newPage();
  page.setDefaultTimeout(20_000);
  await page.goto(`http://${api}/ui/tokens`);
  await signIn(page, "admin", "admin-secret");
  await page.getByText("Live", { exact: true }).waitFor();
  await page.getByRole("heading", { name: "Tokens" }).waitFor();
  return page;
}

test("a page on a follower continues, and a page on the silent leader links to the other masters", async () => {
  const cluster = await startSecured();
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  await cluster.ready();
  const pages = await Promise.all(cluster.apis.map((api) => open(browser, api)));
  const leader = await cluster.leader();
  const [onLeader] = pages.splice(cluster.apis.indexOf(leader.api), 1) as [Page];
  const [onFollower] = pages as [Page];
  const followers = cluster.apis.filter((api) => api !== leader.api);

  const pid = leader.pid() as number;
  process.kill(pid, "SIGSTOP");
  try {
    const read = onFollower.waitForResponse(/pass\/leader\/tepui\/v1\/namespaces/);
    await onFollower.evaluate("document.querySelector('a[href$=\"/ui/namespaces\"]').click()");
    expect((await read).status()).toBe(200);
    await onFollower.getByText("Live", { exact: true }).waitFor();

    const banner = onLeader.getByRole("status").filter({ hasText: SILENT });
    await banner.waitFor();
    const links = await banner.getByRole("link").all();
    expect(await Promise.all(links.map((link) => link.getAttribute("href")))).toEqual(
      followers.map((api) => `http://${api}/ui/tokens`),
    );
    expect(await accessibilityViolations(onLeader)).toEqual([]);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await onLeader.getByText(SILENT).waitFor({ state: "detached" });
  await onLeader.getByText("Live", { exact: true }).waitFor();
});
