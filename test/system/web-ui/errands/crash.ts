// Why did it crash?
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { assertAccessible, type Errand, type ErrandSite } from "../errand-site.ts";

const MARKUP = "<img src=x onerror=alert(1)>";
const CRASH = `echo starting; echo "FATAL: no database ${MARKUP}" >&2; exit 3`;
const TICK = "trap exit TERM; i=0; while :; do i=$((i+1)); echo tick $i; sleep 0.3; done";
const ENTRY_TIMES = '[...document.querySelectorAll(".log-entry time")].map((each) => each.dateTime)';
const RUN = "--image busybox --network cluster --cpus 0.1";
const servicePath = (name: string) => `services/${encodeURIComponent(`/shop/${name}`)}`;
const problemsOn = (page: Page) => page.getByRole("article", { name: "Problems" });
const failureOn = (page: Page) => page.getByRole("article", { name: "Last failure" });
const logsOn = (page: Page) => page.getByRole("region", { name: "Merged logs" });

async function assertFitsPhone(page: Page): Promise<void> {
  await page.setViewportSize({ width: 390, height: 800 });
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), 390, page.url());
  await page.setViewportSize({ width: 1280, height: 720 });
}

async function crashLoop(site: ErrandSite): Promise<void> {
  const page = await site.open("kim");
  await problemsOn(page)
    .getByRole("link", { name: /checkout/ })
    .first()
    .click();
  const failure = failureOn(page);
  await failure.getByRole("heading", { name: "crash loop" }).waitFor();
  await failure.getByText("exit code 3").waitFor();
  await failure.getByText(/Restarts[1-9]/).waitFor();
  await failure.getByText(`FATAL: no database ${MARKUP}`).waitFor();
  await assertFitsPhone(page);
  await assertAccessible(page);

  await page.getByRole("link", { name: "Logs", exact: true }).click();
  const lines = logsOn(page).locator(".line");
  await logsOn(page).getByText("Task failed: exit code 3").nth(1).waitFor();
  await lines.getByText("FATAL").nth(1).waitFor();
  await page.getByRole("button", { name: "stdout" }).click();
  for (const [i, text] of ["starting", "Task failed", "starting", "Task failed"].entries())
    await lines.nth(i).filter({ hasText: text }).waitFor();
  await page.getByRole("button", { name: "All" }).click();
  await page.getByRole("searchbox", { name: "Search the logs" }).fill(" Database");
  await lines.locator("mark").first().waitFor();
  assert.equal(await lines.filter({ hasText: "starting" }).count(), 0);
  await assertFitsPhone(page);

  await logsOn(page).getByRole("link").first().click();
  await page.getByRole("region", { name: "stderr" }).getByText("FATAL").waitFor();
  await page.locator(".task-termination").getByText("exit code 3").waitFor();
  await page.getByRole("link", { name: "shop/checkout", exact: true }).click();
  await failure.waitFor();

  const stranger = await site.open("lee", `${servicePath("checkout")}?show=logs`);
  await stranger.getByText("Not found").waitFor();
  for (const id of ["%2Fshop%2Fcheckout", "shop.import"])
    assert.equal(
      await stranger.evaluate(`fetch("/tepui/v1/history/workload-tasks/${id}").then((r) => r.status)`),
      404,
    );
}

async function failedRun(site: ErrandSite): Promise<void> {
  const page = await site.open("kim");
  await problemsOn(page)
    .getByRole("link", { name: /import/ })
    .click();
  await failureOn(page).getByRole("heading", { name: "last run failed" }).waitFor();
  await failureOn(page).getByText("out of memory").waitFor();
  await failureOn(page).getByText("loading all rows").waitFor();
  await page.getByRole("link", { name: "View all logs" }).click();
  await logsOn(page).getByText("Task failed: out of memory").waitFor();
  await page.goto("tasks?state=TASK_FAILED&search=import");
  await page.getByRole("row", { name: /failed .*memory.* \/shop\/import/i }).waitFor();
}

async function unhealthyInstance(site: ErrandSite): Promise<void> {
  const page = await site.open("kim", servicePath("feed"));
  await page.getByRole("cell", { name: "unhealthy" }).waitFor();
  assert.equal(await page.locator("main .state.success").count(), 0);
  await page.getByRole("link", { name: "Logs", exact: true }).click();
  const ticks = logsOn(page).getByText(/^tick/);
  await ticks.first().waitFor();
  await ticks.nth(await ticks.count()).waitFor();
  const [seen, at] = [await ticks.count(), Date.now()];
  const times = async () => (await page.evaluate<string[]>(ENTRY_TIMES)).map(Date.parse);
  while (!(await times()).some((time) => time > at)) await ticks.nth(await ticks.count()).waitFor();
  await assertAccessible(page);

  await page.goto(`${servicePath("feed")}?show=logs&at=${at}`);
  await ticks.nth(seen - 1).waitFor();
  assert.deepEqual(
    (await times()).filter((time) => time > at),
    [],
  );
  const ticksUntilThen = await ticks.count();
  await logsOn(page).getByRole("link").click();
  await page.getByRole("heading", { name: /unhealthy$/ }).waitFor();
  await page.getByRole("link", { name: "Logs", exact: true }).click();
  await page.getByText(/^Output until/).waitFor();
  const ownTicks = page.getByRole("region", { name: "stdout" }).locator(".line", { hasText: "tick" });
  await ownTicks.first().waitFor();
  assert.equal(await ownTicks.count(), ticksUntilThen);
}

export const errands: Errand[] = [
  {
    name: "finds why a service and a job crashed",
    async run(site) {
      const check = "--health-cmd false --health-interval 1s --health-start-period 0s --health-retries 1000";
      await site.as(
        "kim",
        `tepui service run checkout --detach ${RUN} --mem 32 -- '${CRASH}' &
        tepui service run feed --detach ${RUN} --mem 32 ${check} -- '${TICK}' &
        tepui job run import --detach ${RUN} --mem 32 -- 'echo loading all rows >&2; exec tail /dev/zero'
        wait`,
      );
      let at: number;
      try {
        await Promise.all([crashLoop(site), failedRun(site), unhealthyInstance(site)]);
        at = Date.now();
      } finally {
        await site.as("kim", "tepui service rm checkout feed & tepui job rm import; wait $!");
      }
      const past = await site.open("kim", `${servicePath("checkout")}?at=${at}`);
      await failureOn(past).getByText("exit code 3").waitFor();
      await failureOn(past).getByText("FATAL").waitFor();
    },
  },
];
