// A secured cluster with two teams' workloads, and Chromium on its workstation.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { BrowserContextOptions, Page } from "playwright-core";
import { type DockerCluster, startDockerCluster } from "../../docker/cluster.ts";
import type { Environment } from "../../machines/machine.ts";
import type { SetupClusterOptions } from "../../machines/setup-cluster.ts";
import { launcherScript } from "../../machines/site.ts";
import { accessibilityViolations, CHROMIUM, launchBrowser } from "../../support/browser.ts";

/** `kim` develops in the namespace `shop`, `lee` in `bank`, and `ops` is an operator of the cluster. */
export type User = "kim" | "lee" | "ops";

export interface ErrandSite extends DockerCluster {
  /** Runs a script on the workstation as the user. @returns its standard output */
  as(user: User, script: string): Promise<string>;
  /** Opens a path below /ui/ on the first master. Errors in the page fail the errand. */
  open(user: User, path?: string, options?: BrowserContextOptions): Promise<Page>;
  /** Runs the errand and closes its pages. */
  attempt(errand: Errand): Promise<void>;
}

export interface Errand {
  readonly name: string;
  run(site: ErrandSite): Promise<void>;
}

const WORKLOADS: Readonly<Record<User, string>> = {
  kim: `tepui service run web --image nginx --instances 2 --cpus 0.2 --mem 64 -p 80 -e MODE=production &
    tepui service run db --image busybox --cpus 0.5 --mem 256 -v data:/data --network cluster -- 'exec sleep 9999' &
    tepui job run --name report --cron '0 3 * * *' --image busybox --network cluster -- 'echo done' &`,
  lee: "tepui service run ledger --image nginx --cpus 0.5 --mem 128 -p 80 &",
  ops: "",
};

export async function startErrandSite(options: SetupClusterOptions = {}): Promise<ErrandSite> {
  const cluster = await startDockerCluster(options);
  const { workstation } = cluster;
  await workstation.run("tepui namespace create bank", { env: cluster.admin });
  const users: Readonly<Record<User, Environment>> = {
    kim: cluster.client.env,
    lee: await cluster.member("lee", "bank", "developer"),
    ops: await cluster.user("ops", "operator"),
  };
  const as = (user: User, script: string) => workstation.run(`set -e\n${script}`, { env: users[user] });
  const waitForAll = "for job in $(jobs -p); do wait $job; done";
  await Promise.all((["kim", "lee"] as const).map((user) => as(user, `${WORKLOADS[user]}\n${waitForAll}`)));
  const launcher = join(cluster.directory, "chromium");
  await writeFile(launcher, launcherScript([...workstation.inside(), CHROMIUM]), { mode: 0o755 });
  const browser = await launchBrowser(launcher);
  const pageErrors: string[] = [];

  async function open(user: User, path = "", contextOptions: BrowserContextOptions = {}): Promise<Page> {
    const httpCredentials = { username: user, password: users[user].TEPUI_TOKEN ?? "" };
    const baseURL = `https://${cluster.servers[0]?.address}:5050/ui/`;
    const context = await browser.newContext({
      httpCredentials,
      baseURL,
      ignoreHTTPSErrors: true,
      ...contextOptions,
    });
    const page = await context.newPage();
    page.on("pageerror", ({ message }) => void pageErrors.push(message));
    page.on(
      "console",
      (line) => void (line.text().includes("Content Security Policy") && pageErrors.push(line.text())),
    );
    page.setDefaultTimeout(45_000);
    await page.goto(baseURL + path);
    return page;
  }

  async function attempt({ run }: Errand): Promise<void> {
    try {
      await run(site);
      assert.deepEqual(pageErrors, []);
    } finally {
      pageErrors.length = 0;
      await Promise.all(browser.contexts().map((context) => context.close()));
    }
  }

  const destroy = () => browser.close().finally(() => cluster.destroy());
  const site: ErrandSite = { ...cluster, as, open, attempt, destroy };
  return site;
}

/** Checks the page in both color schemes. */
export async function assertAccessible(page: Page): Promise<void> {
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    assert.deepEqual(await accessibilityViolations(page), [], `${colorScheme} ${page.url()}`);
  }
}
