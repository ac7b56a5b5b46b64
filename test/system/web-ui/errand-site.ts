// A secured cluster with two teams' workloads, and Chromium on its workstation.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BrowserContext, BrowserContextOptions, Page } from "playwright-core";
import { type DockerCluster, startDockerCluster } from "../../docker/cluster.ts";
import type { Environment } from "../../machines/machine.ts";
import type { SetupClusterOptions } from "../../machines/setup-cluster.ts";
import { launcherScript } from "../../machines/site.ts";
import { accessibilityViolations, HEADLESS_SHELL, launchBrowser, signIn } from "../../support/browser.ts";
import { photograph } from "./steps.ts";

/** `kim` develops in the namespace `shop`, `lee` in `bank`, and `ops` is an operator of the cluster. */
export type User = "kim" | "lee" | "ops";

type OpenOptions = Omit<BrowserContextOptions, "httpCredentials"> & {
  /** Signs in with this token instead of the user's. */
  readonly token?: string;
};

export interface ErrandSite extends DockerCluster {
  /** Runs a script on the workstation as the user. @returns its standard output */
  as(user: User, script: string): Promise<string>;
  /** Opens a path below /ui/ on the first master. Errors in the page fail the errand. */
  open(user: User, path?: string, options?: OpenOptions): Promise<Page>;
}

export interface ErrandRunner extends DockerCluster {
  /** Runs the errand and closes its pages. */
  attempt(errand: Errand): Promise<void>;
}

export interface Errand {
  readonly name: string;
  /** Needs a cluster without other errands. The others may run at the same time, so their workloads have distinct names. */
  readonly isExclusive?: true;
  run(site: ErrandSite): Promise<void>;
}

const STEP_TIMEOUT_MS = 75_000;
const COLOR_RULES = ["color-contrast", "link-in-text-block"];

const WORKLOADS: Readonly<Record<User, string>> = {
  kim: `tepui service run web --image nginx --instances 2 --cpus 0.2 --mem 64 -p 80 -e MODE=production &
    tepui service run db --image busybox --cpus 0.5 --mem 256 -v data:/data --network cluster -- 'exec sleep 9999' &
    tepui job run --name report --cron '0 3 * * *' --image busybox --network cluster -- 'echo done' &`,
  lee: "tepui service run ledger --image nginx --cpus 0.5 --mem 128 -p 80 &",
  ops: "",
};

export async function startErrandSite(options: SetupClusterOptions = {}): Promise<ErrandRunner> {
  const cluster = await startDockerCluster(options);
  const { workstation } = cluster;
  const [lee, ops] = await Promise.all([
    workstation
      .run("tepui namespace create bank", { env: cluster.admin })
      .then(() => cluster.member("lee", "bank", "developer")),
    cluster.user("ops", "operator"),
  ]);
  const users: Readonly<Record<User, Environment>> = { kim: cluster.client.env, lee, ops };
  const as = (user: User, script: string) => workstation.run(`set -e\n${script}`, { env: users[user] });
  const waitForAll = "for job in $(jobs -p); do wait $job; done";
  await Promise.all((["kim", "lee"] as const).map((user) => as(user, `${WORKLOADS[user]}\n${waitForAll}`)));
  const launcher = join(cluster.directory, "chromium");
  await writeFile(launcher, launcherScript([...workstation.inside(), HEADLESS_SHELL]), { mode: 0o755 });
  const browser = await launchBrowser(launcher);
  const baseURL = `https://${cluster.servers[0]?.address}:5050/ui/`;

  async function newContext(contextOptions: BrowserContextOptions): Promise<BrowserContext> {
    const context = await browser.newContext({
      baseURL,
      ignoreHTTPSErrors: true,
      reducedMotion: "reduce",
      ...contextOptions,
    });
    context.setDefaultTimeout(STEP_TIMEOUT_MS);
    return context;
  }

  async function attempt({ name, run }: Errand): Promise<void> {
    const contexts: BrowserContext[] = [];
    const pageErrors: string[] = [];
    const open: ErrandSite["open"] = async (user, path = "", options = {}) => {
      const { token = users[user].TEPUI_TOKEN ?? "", ...contextOptions } = options;
      // The browser uses these only for the requests that an errand makes itself.
      const httpCredentials = { username: user, password: token };
      const context = await newContext({ ...contextOptions, httpCredentials });
      contexts.push(context);
      const page = await context.newPage();
      page.on("pageerror", ({ message }) => void pageErrors.push(message));
      page.on(
        "console",
        (line) => void (line.text().includes("Content Security Policy") && pageErrors.push(line.text())),
      );
      await page.goto(baseURL + path);
      await signIn(page, "", token);
      await page.getByText("Signed in as").waitFor();
      return page;
    };
    try {
      await run({ ...cluster, as, open });
      assert.deepEqual(pageErrors, []);
    } finally {
      for (const [i, page] of contexts.flatMap((context) => context.pages()).entries())
        await photograph(page, `end of ${name} ${i}`);
      await Promise.all(contexts.map((context) => context.close()));
    }
  }

  const destroy = () => browser.close().finally(() => cluster.destroy());
  return { ...cluster, attempt, destroy };
}

/** Checks the page in both color schemes, which differ only in the rules about colors. */
export async function assertAccessible(page: Page): Promise<void> {
  // The page is dimmed while a slow query is in progress, which can start at any time.
  await page.evaluate("document.querySelector('main').style.opacity = 1");
  await page.emulateMedia({ colorScheme: "dark" });
  assert.deepEqual(await accessibilityViolations(page, COLOR_RULES), [], `dark ${page.url()}`);
  await page.emulateMedia({ colorScheme: "light" });
  assert.deepEqual(await accessibilityViolations(page), [], `light ${page.url()}`);
}

export async function assertUsable(page: Page): Promise<void> {
  await assertAccessible(page);
  await page.setViewportSize({ width: 390, height: 800 });
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, page.url());
  await page.setViewportSize({ width: 1280, height: 720 });
}
