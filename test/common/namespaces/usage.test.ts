// Members see the hours of their own jobs and services, in the CLI and the web UI.
// Guards: nothing.

import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import type { AccountingReport } from "../../../src/contract/usage/accounting.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

let kim: User;
let lee: User;

const usage = async (user: User, by: string): Promise<AccountingReport> =>
  JSON.parse(await user.run(`usage --since 7d --by ${by} --json`));

const test = clusterTests({}, async (cluster) => {
  for (const name of ["bank", "shop"]) await cluster.createNamespace(name);
  kim = await cluster.member("kim", "shop");
  lee = await cluster.member("lee", "bank");
  await Promise.all([
    kim.run("job run --name sweep --instances 4 --cpus 0.5 --mem 64 -- sleep 1"),
    lee.run("service run --name site --cpus 1 --mem 32 -- 'exec sleep 600'"),
  ]);
});

test("the hours of short tasks survive a restart, and a service counts while the master is down", async (cluster) => {
  const sweep = await usage(kim, "job");
  expect(sweep.rows).toMatchObject([
    { namespace: "shop", kind: "job", name: "/shop/sweep", user: "shop:kim" },
  ]);
  expect(sweep.total.cpuHours * 3_600).toBeGreaterThanOrEqual(2);
  expect(sweep.total.memGbHours).toBeCloseTo(sweep.total.cpuHours / 8, 10);
  const before = await usage(lee, "user");
  await cluster.masters[0]?.stop("SIGKILL");
  await sleep(3_000);
  await cluster.restart(cluster.masters);
  const after = await usage(lee, "user");
  expect(after.rows).toMatchObject([{ user: "bank:lee" }]);
  const elapsedMs = Date.parse(after.to) - Date.parse(before.to);
  expect((after.total.cpuHours - before.total.cpuHours) * 3_600_000).toBeCloseTo(elapsedMs, -3);
  expect((await usage(kim, "job")).rows).toEqual(sweep.rows);
  expect(await cluster.admin.run("usage")).toMatch(
    /^Allocated from .+ UTC:\nNAMESPACE.+\nbank .+\nshop .+\nTotal /,
  );
  expect(await kim.run("usage --by user --csv")).toMatch(/^from,to,user,.+\n.+Z,"shop:kim",0\.\d+,.+\n$/);
  expect(await kim.fails("usage --since soon")).toContain("Invalid since 'soon'");
});

test.realOnly("the Usage page charts a year, and exports it", async (cluster) => {
  // Loading Playwright would slow down the in-process tests.
  const { launchBrowser, signIn } = await import("../../support/browser.ts");
  const { assertUsable } = await import("../../system/web-ui/errand-site.ts");
  const browser = await launchBrowser("/usr/bin/chromium-headless-shell");
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ reducedMotion: "reduce" });
  await page.goto(`http://${cluster.apis[0]}/ui/usage`);
  await signIn(page, "", kim.env.TEPUI_TOKEN ?? "");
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

test("a colleague's job is next after those of a member who has used more", async (cluster) => {
  const sam = await cluster.member("sam", "shop", "developer");
  await kim.run("job run first -d --cpus 3 -- 'echo up; exec sleep 600'");
  await kim.shows("job logs first", "up");
  await kim.run("job run more -d --cpus 3 --instances 8 -- sleep 600");
  await sam.run("job run one -d --cpus 3 -- echo next");
  await until(async () => expect(await sam.run("queue")).toMatch(/^1 +\/shop\/one /m));
  await kim.run("job stop first");
  await sam.shows("job logs one", "next");
  const standings = (await sam.run("usage")) + (await sam.run("usage --by user"));
  expect(standings).toMatch(/\n[12] +shop +1 +0\.\d+\n.+\n1 +shop +shop:sam .+\n2 +shop +shop:kim /s);
  expect(standings).not.toContain("bank");
});
