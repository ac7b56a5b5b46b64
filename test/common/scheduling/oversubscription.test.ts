// A member runs revocable jobs on a cluster whose CPUs and memory a service has fully reserved.
// Guards: nothing.
import { expect, onTestFinished } from "vitest";
import { clusterTests, IS_IN_PROCESS } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";
import { predict } from "../parity/comparison.ts";

const holding = (megabytes: number) => `dd if=/dev/zero bs=${megabytes}M count=1 | sleep 3600`;
const WEB = {
  id: "web",
  cmd: "sleep 3600",
  cpus: 8,
  mem: 400,
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
};
const SMALL = "--revocable --cpus 1 --mem 50";

let kim: User;

const test = clusterTests({ agents: [{ cpus: 8, mem: 400, oversubscription: 50 }] }, async (cluster) => {
  await cluster.createNamespace("lab", "--limit cpus:1");
  kim = await cluster.member("kim", "lab");
  await cluster.admin.run("service apply -", WEB);
  await cluster.admin.shows("agents list", "0/4 CPUs, offered");
});

function running(count: number): Promise<readonly string[]> {
  return until(async () => {
    const tasks: { id: string; state: string }[] = JSON.parse(await kim.run("ps --json"));
    const ids = tasks.filter(({ state }) => state === "TASK_RUNNING").map(({ id }) => id);
    expect(ids).toHaveLength(count);
    return ids.sort();
  });
}

test("what cannot be revocable is refused by name", async () => {
  expect(await kim.fails(`job run x ${SMALL} --gang -n 2 -- true`)).toContain("a gang cannot be revocable");
  expect(await kim.fails(`job run x ${SMALL} --gpus 1 -- true`)).toContain("GPUs cannot be revocable");
  expect(await kim.fails(`job run x ${SMALL} --backfill -- true`)).toContain("cannot use backfill");
  expect(await kim.fails("service apply -", { id: "x", cmd: "true", revocable: true })).toContain(
    "only jobs can",
  );
  await kim.run("job run large -d --revocable --cpus 5 --mem 50 -- true");
  await kim.shows("why large", "no eligible agent offers 5 CPUs as revocable (the most is 4)");
  await kim.run("job stop large");
});

test("a job from a file and a submission run, unless the namespace's limit is 0", async ({ admin }) => {
  await admin.run("namespace update lab --max revocable=0");
  await kim.run("job apply -", { id: "file", run: { cmd: "true", cpus: 3, mem: 50, revocable: true } });
  await kim.run("job start file -d");
  await kim.shows("why file", "limit revocable (0%)");
  await admin.run("namespace update lab --max revocable=50");
  await kim.shows("job show file", "succeeded");
  const id = await kim.run(`job submit ${SMALL} -- true`);
  await kim.shows(`job show ${id}`, "succeeded");
});

test.real(
  "an array runs beyond the quota, up to the namespace's limit, and survives restarts",
  async (cluster) => {
    await kim.run(`job run array -d ${SMALL} -n 5 -- '${holding(35)}'`);
    const ids = await running(2);
    await kim.shows("why array", "limit revocable (50%)");
    await kim.shows("namespace show lab", /revocable +50% +50%/);
    for (const daemons of [cluster.masters, cluster.services, cluster.agents]) {
      await cluster.restart(daemons);
      expect(await running(2)).toEqual(ids);
    }
    await cluster.admin.run("namespace update lab --max revocable=none");
    await running(4);
    await kim.shows("why array", "other revocable tasks use them on 1 agent");
    await kim.shows("queue", "1 (revocable)");
    await kim.shows("ps", "running (revocable)");
    await kim.shows("job show array", / running .* revocable$/m);
    await kim.shows("usage", /REVOCABLE CPU HOURS.*\nlab +0 +0 +0 +0\.\d+/);
    if (!IS_IN_PROCESS)
      await cluster.admin.shows("top --once", /^\/web +1 +\S+ \/ 8\.\d+ \(\d+%\) +\S+ \/ 4\d\d/m);
  },
);

test.inSteps("a fork of the cluster keeps the revocable tasks and the agent's setting", async (cluster) => {
  await predict(cluster, async (fork) => {
    await fork.run("10s");
    expect(fork.tasks({ framework: "jobs", state: "TASK_RUNNING" })).toHaveLength(4);
    expect(fork.why("lab/array")).toContain("other revocable tasks use them");
  });
});

test.real(
  "a task that is evicted for the service's memory waits, although its job has no retries",
  async ({ admin }) => {
    await admin.run("service apply -", { ...WEB, cmd: holding(245) });
    await kim.shows("why array", /Evicted.*short of memory/);
    await kim.shows("why array", "the memory usage was recently too high on 1 agent");
    await admin.shows("agents list", "not offered: high memory usage");
    await kim.shows("events array", "task evicted");
    await admin.shows("events", "revocable resources not offered: high memory usage");
    expect(await kim.run("why array")).not.toContain("limit revocable");
    expect(await admin.run("why web")).not.toMatch(/memory/);
  },
);

test.realOnly("the web UI shows revocable resources apart from regular ones", async (cluster) => {
  // Loading Playwright would slow down the in-process tests.
  const { launchBrowser, signIn } = await import("../../support/browser.ts");
  const { assertUsable } = await import("../../system/web-ui/errand-site.ts");
  const browser = await launchBrowser("/usr/bin/chromium-headless-shell");
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ baseURL: `http://${cluster.apis[0]}/ui/`, reducedMotion: "reduce" });
  await page.goto("agents");
  await signIn(page, "", kim.env.TEPUI_TOKEN ?? "");
  const row = page.getByRole("row", { name: /8 of 8.+of 4.+high memory usage/ });
  await row.waitFor();
  await row.getByRole("link").click();
  await page.getByRole("heading", { name: "Revocable resources" }).waitFor();
  await assertUsable(page);
  await page.goto("usage");
  await page.getByRole("columnheader", { name: "Revocable CPU hours" }).waitFor();
  await page.goto("why");
  await page.getByText("job, revocable").waitFor();
});

test.inProcessOnly("the evicted task starts again once the usage has stayed low", async ({ admin }) => {
  await admin.run("service apply -", WEB);
  await until(async () => expect(await admin.run("agents list")).toContain("4/4 CPUs, offered"), 400_000);
  expect(await kim.run("job show array")).not.toMatch(/[1-9] failed/);
});
