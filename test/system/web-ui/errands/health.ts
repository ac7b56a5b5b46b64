// Is the cluster healthy?

import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { ACCESS_STATE_AGE_MS_MAX } from "../../../../src/contract/auth/limits.ts";
import type { Daemon } from "../../../machines/machine.ts";
import { startUnit } from "../../../machines/setup-cluster.ts";
import { eventually } from "../../../support/cluster.ts";
import { assertAccessible, type Errand, type ErrandSite } from "../errand-site.ts";

const DAY_MS = 24 * 60 * 60 * 1_000;
const MARKUP = "<b>x</b>";

const problemsOn = (page: Page) => page.getByRole("article", { name: "Problems" });
const masterOn = (page: Page, id: string) => page.getByRole("article", { name: `Master ${id}` });
const inDays = (days: number) => `?at=${new Date(Date.now() + days * DAY_MS).toISOString()}`;
const asAdmin = (site: ErrandSite, script: string) => site.workstation.run(script, { env: site.admin });

async function workloadProblems(site: ErrandSite): Promise<void> {
  const run = "--image busybox --cpus 0.1 --mem 32 --network cluster --detach";
  await site.as(
    "kim",
    `tepui service run flaky ${run} -- 'exit 3' &
    tepui service run sick ${run} --health-cmd 'false "${MARKUP}"' --health-interval 1s --health-start-period 0s -- 'trap exit TERM; sleep 999 & wait' &
    tepui service run huge --image busybox --cpus 99 --network cluster --detach -- 'exec sleep 999' &
    tepui service run slow ${run} --health-cmd false --health-start-period 1h -- 'trap exit TERM; sleep 999 & wait' &
    tepui job run --name backup ${run} -- 'exit 4' &
    wait`,
  );
  const [page, lee] = await Promise.all([site.open("kim"), site.open("lee")]);
  const problem = (name: RegExp) => problemsOn(page).getByRole("link", { name });
  await problem(/Service shop\/sick is unhealthy.*<b>x<\/b>/).waitFor();
  await problem(/The last run of job \/shop\/backup failed/).waitFor();
  await problem(/Service shop\/flaky is in a crash loop/).waitFor();
  assert.match(
    (await problemsOn(page).getByRole("listitem").first().textContent()) ?? "",
    /^CriticalService shop.\w+ is unhealthy/,
  );
  await assertAccessible(page);
  await problemsOn(lee).getByRole("heading", { name: "No problems" }).waitFor();
  await problem(/flaky/).click();
  await page.getByRole("heading", { name: "shop/flaky" }).waitFor();
  await page.goto(inDays(1).replace("?", "/ui/?"));
  await problem(/The deployment of shop\/slow is stuck \(/).waitFor();
  await problem(/Service shop\/huge cannot start: no agent has 99 CPUs/).waitFor();
}

async function masterOutage(site: ErrandSite): Promise<void> {
  const page = await site.open("ops", "masters");
  // A request that gets no response does not make a master down while there is a leader.
  await page.route("**/masters/*/tepui/v1/status", (route) => route.abort());
  await masterOn(page, "m1").waitFor();
  await masterOn(page, "m2")
    .getByText(/free of/)
    .waitFor({ state: "detached" });
  assert.equal(await page.getByText(/is down/).count(), 0);
  await page.unrouteAll();
  await page.getByRole("link", { name: "Overview" }).click();
  const { leader } = await page.evaluate(
    async () => (await fetch("/tepui/v1/status")).json() as Promise<{ leader: { id: string } }>,
  );
  // The first master serves the UI.
  const [first, second] = leader.id === "m2" ? ([3, 2] as const) : ([2, 3] as const);
  const stop = (n: number) => site.units.get(`host-${n}/tepui-master`)?.stop("SIGKILL");
  await stop(first);
  await problemsOn(page)
    .getByRole("link", { name: /Quorum is at risk: 2 of 3/ })
    .click();
  await masterOn(page, `m${first}`).getByText("down").waitFor();
  assert.match((await masterOn(page, leader.id).textContent()) ?? "", /leader.*Version\d.*free of/s);
  await problemsOn(page)
    .getByText(/^since/)
    .waitFor();
  const at = new Date().toISOString();
  await assertAccessible(page);

  await stop(second);
  await problemsOn(page)
    .getByText(/Quorum is lost: 1 of 3/)
    .waitFor();
  await page.waitForTimeout(ACCESS_STATE_AGE_MS_MAX);
  await page.reload();
  await masterOn(page, "m1")
    .getByText(/free of/)
    .waitFor();
  await page.getByRole("contentinfo").getByText("No leader").waitFor();

  for (const [i, server] of site.servers.entries()) {
    if (i === 0) continue;
    const master = await startUnit(server, "/etc/tepui-master/tepui-master.service");
    (site.units as Map<string, Daemon>).set(`${server.hostname}/tepui-master`, master);
  }
  await problemsOn(page).waitFor({ state: "detached" });
  await page.goto(`/ui/?at=${at}`);
  await problemsOn(page)
    .getByRole("link", { name: `Master m${first} is down.` })
    .waitFor();
  await problemsOn(page)
    .getByRole("link", { name: /Quorum is at risk/ })
    .waitFor();
  await page.getByRole("button", { name: "Back to live" }).click();
  await problemsOn(page).getByRole("heading", { name: "No problems" }).waitFor();
  await eventually("the services to recover", () => site.as("kim", "tepui service ls"));
}

async function expiryAndLockout(site: ErrandSite): Promise<void> {
  const token = (await asAdmin(site, "tepui tokens create deploy-bot --role viewer --days 40")).trim();
  const [ops, lee, page] = await Promise.all([
    site.open("ops", inDays(35)),
    site.open("lee", inDays(35)),
    site.open("ops", "../", { token }),
  ]);
  await problemsOn(ops)
    .getByRole("link", { name: /The token of deploy-bot .* expires in 5 days/ })
    .click();
  await ops.getByRole("heading", { name: "Certificates and tokens that expire soon" }).waitFor();
  await problemsOn(lee).getByRole("heading", { name: "No problems" }).waitFor();

  const footer = page.getByRole("contentinfo");
  await footer.getByText("Live", { exact: true }).waitFor();
  await asAdmin(site, `tepui tokens revoke ${token}`);
  await footer.getByText("No access").waitFor();
  await problemsOn(page).getByRole("heading", { name: "Health unknown" }).waitFor();
  await assertAccessible(page);
  await page.getByRole("button", { name: "Sign in again" }).click();
  await page.getByText("Your token has expired or was revoked.").waitFor();
}

export const errands: readonly Errand[] = [
  {
    name: "health: the overview lists a team's failing workloads, and hides them from other teams",
    run: (site) =>
      workloadProblems(site).finally(() =>
        site.as("kim", "tepui service rm flaky sick slow huge & tepui job rm backup; wait"),
      ),
  },
  { name: "health: a token's expiry is announced, and a locked-out user is told so", run: expiryAndLockout },
  { name: "health: quorum at risk and lost, live and in the past", isExclusive: true, run: masterOutage },
];
