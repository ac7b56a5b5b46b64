// On a secured cluster, members see the hours of their own jobs and services, in the CLI and the web UI.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { AccountingReport } from "../../../src/contract/usage/accounting.ts";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";
import { launcherScript } from "../../machines/site.ts";
import { launchBrowser, signIn } from "../../support/browser.ts";
import { assertUsable } from "../web-ui/errand-site.ts";

const POLL = { timeout: 60_000, interval: 1_000 };

let cluster: SetupCluster;
let kim: Environment;
let lee: Environment;

const run = (env: Environment, script: string) => cluster.workstation.run(script, { env });
const usage = async (env: Environment, by: string): Promise<AccountingReport> =>
  JSON.parse(await run(env, `tepui usage --since 7d --by ${by} --json`));

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 1, resources: "cpus:4;mem:2048" });
  const rules = "--allow plain-processes --allow host-network --allow root=all";
  await run(cluster.admin, `tepui namespace create bank ${rules} && tepui namespace create shop ${rules}`);
  [kim, lee] = await Promise.all([
    cluster.member("kim", "shop", "developer"),
    cluster.member("lee", "bank", "developer"),
  ]);
  await Promise.all([
    run(kim, "tepui job run --name sweep --instances 4 --cpus 0.5 --mem 64 -- sleep 1"),
    run(lee, "tepui service run --name site --cpus 1 --mem 32 -- 'exec sleep 600'"),
  ]);
});

afterAll(() => cluster?.destroy());

test("the hours of short tasks survive a restart, and a service counts while the master is down", async () => {
  const sweep = await usage(kim, "job");
  expect(sweep.rows).toMatchObject([
    { namespace: "shop", kind: "job", name: "/shop/sweep", user: "shop:kim" },
  ]);
  expect(sweep.total.cpuHours * 3_600).toBeGreaterThanOrEqual(2);
  expect(sweep.total.memGbHours).toBeCloseTo(sweep.total.cpuHours / 8, 10);
  const before = await usage(lee, "user");
  for (const server of cluster.masters) {
    await cluster.stop(server, "master", "SIGKILL");
    await sleep(3_000);
    await cluster.start(server, "master");
  }
  const after = await vi.waitFor(() => usage(lee, "user"), POLL);
  expect(after.rows).toMatchObject([{ user: "bank:lee" }]);
  const elapsedMs = Date.parse(after.to) - Date.parse(before.to);
  expect((after.total.cpuHours - before.total.cpuHours) * 3_600_000).toBeCloseTo(elapsedMs, -3);
  expect((await usage(kim, "job")).rows).toEqual(sweep.rows);
  expect(await run(cluster.admin, "tepui usage")).toMatch(
    /^Allocated from .+ UTC:\nNAMESPACE.+\nbank .+\nshop .+\nTotal /,
  );
  expect(await run(kim, "tepui usage --by user --csv")).toMatch(
    /^from,to,user,.+\n.+Z,"shop:kim",0\.\d+,.+\n$/,
  );
  await expect(run(kim, "tepui usage --since soon")).rejects.toThrow("Invalid since 'soon'");
});

test("the Usage page charts a year, and exports it", async () => {
  const launcher = join(cluster.directory, "chromium");
  const script = launcherScript([...cluster.workstation.inside(), "/usr/bin/chromium-headless-shell"]);
  await writeFile(launcher, script, { mode: 0o755 });
  const browser = await launchBrowser(launcher);
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true, reducedMotion: "reduce" });
  await page.goto(`https://${cluster.servers[0]?.address}:5050/ui/usage`);
  await signIn(page, "", kim.TEPUI_TOKEN ?? "");
  await page.getByLabel("Period of the hours").selectOption("1 year");
  await page.getByLabel("Sum the hours by").selectOption("job");
  await page
    .getByRole("table", { name: "Hours by job" })
    .getByRole("row", { name: /sweep.+shop:kim/ })
    .waitFor();
  await page.getByRole("figure", { name: "GPU hours" }).waitFor();
  expect(await page.getByRole("main").textContent()).not.toContain("bank");
  await assertUsable(page);
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Download CSV" }).click(),
  ]);
  expect(download.suggestedFilename()).toMatch(/^usage-by-job-.+\.csv$/);
  expect(await readFile(await download.path(), "utf8")).toContain('"shop","job","/shop/sweep","shop:kim"');
});

test("a colleague's job is next after those of a member who has used more", async () => {
  const sam = await cluster.member("sam", "shop", "developer");
  await run(kim, "tepui job run first -d --cpus 3 -- 'echo up; exec sleep 600'");
  await vi.waitFor(() => run(kim, "tepui job logs first | grep up"), POLL);
  await run(kim, "tepui job run more -d --cpus 3 --instances 8 -- sleep 600");
  await run(sam, "tepui job run one -d --cpus 3 -- echo next");
  await expect.poll(() => run(sam, "tepui queue"), POLL).toMatch(/^1 +\/shop\/one /m);
  await run(kim, "tepui job stop first");
  await vi.waitFor(() => run(sam, "tepui job logs one | grep next"), POLL);
  const standings = await run(sam, "tepui usage; tepui usage --by user");
  expect(standings).toMatch(/\n[12] +shop +1 +0\.\d+\n.+\n1 +shop +shop:sam .+\n2 +shop +shop:kim /s);
  expect(standings).not.toContain("bank");
});
