// A member asks why tasks ended and why others did not start.
// Guards: nothing.
import { expect } from "vitest";
import type { ClusterTask } from "../../../src/cli/client/tasks.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const SLEEP = { cmd: "sleep 900", cpus: 0.1, mem: 32 };
const CHECK = {
  protocol: "HTTP",
  gracePeriodSeconds: 0,
  intervalSeconds: 2,
  timeoutSeconds: 1,
  maxConsecutiveFailures: 1,
};
const APPS = [
  { id: "/shop/web", ...SLEEP, instances: 2 },
  {
    id: "/shop/sick",
    ...SLEEP,
    portDefinitions: [{ port: 0 }],
    healthChecks: [CHECK],
    labels: { TEPUI_RESTART: "none" },
  },
  {
    id: "/shop/crash",
    ...SLEEP,
    cmd: "sleep 1; exit 3",
    backoffFactor: 1,
    labels: { TEPUI_EVERY_AGENT: "true", TEPUI_RESTART_ATTEMPTS: "2" },
  },
];
const JOBS = [
  {
    id: "shop.cron",
    run: SLEEP,
    schedules: [{ id: "often", interval: "R6//PT2S", concurrencyPolicy: "FORBID" }],
  },
  {
    id: "shop.gang",
    run: { ...SLEEP, instances: 2, gang: true, cmd: "test $TEPUI_INDEX = 0 || sleep 900; sleep 3; exit 1" },
  },
  { id: "shop.slow", run: { ...SLEEP, timeLimitSeconds: 1 } },
];

let kim: User;

const view = (path: string) => kim.get(`/tepui/v1/history/${path}`);
const tasks = async (): Promise<readonly ClusterTask[]> => JSON.parse(await kim.run("ps -a --json"));

const test = clusterTests({ agents: [{}, {}] }, async (cluster) => {
  await cluster.createNamespace("shop");
  kim = await cluster.member("kim", "shop");
  await kim.run("job apply -", JOBS);
  for (const name of ["gang", "slow"]) await kim.run(`job start -d ${name}`);
  await kim.run("service apply -d -", APPS.slice(1));
  await kim.run("service apply -", APPS[0]);
});

// `tepui stop` calls the agent's API.
test.realOnly("ps, why and the web UI's list name the cause of each kill", async () => {
  await kim.run("service scale web 1");
  await kim.run("service restart web");
  await kim.run(`stop ${await kim.run("ps -q /shop/web")}`);
  const causes = ["gang-member-ended", "health-check", "scale-down", "time-limit", "update", "user"];
  await until(async () =>
    expect((await tasks()).flatMap(({ killCause }) => killCause ?? []).sort()).toEqual(causes),
  );
  const all = await tasks();
  const why = (cause: string) => kim.run(`why ${all.find(({ killCause }) => killCause === cause)?.id}`);
  const text = await why("health-check");
  expect(text).toMatch(/it was killed because it failed its health check: .*ECONNREFUSED/);
  expect(text).not.toContain("Terminated");
  expect(await why("user")).toMatch(/because a user stopped it: .*kim/);
  for (const flags of ["", "--at last"])
    expect(await kim.run(`ps -a sick ${flags}`)).toMatch(/CAUSE\n.* killed .*health check failed/);
  expect(await view("tasks")).toContain('"reason":"scaled down"');
});

test("the timeline and why have the crashes of both agents", async () => {
  await until(async () =>
    expect(await view("timeline?search=crashed")).toMatch(
      /"on ([^:]+): Command exited with status 3 \(3 times\); on (?!\1:)[^:]+: Command exited with status 3 \(3 times\)"/,
    ),
  );
  expect(await kim.run("why crash")).toContain("earlier failures on");
});

test("skipped runs and restarts are shown, also after a restart of the master", async (cluster) => {
  const skipped = "skipped a run because another was still active (concurrencyPolicy FORBID)";
  await until(async () => expect(await kim.run("job show cron")).toContain(`The job ${skipped}: `));
  expect(await kim.run("service show crash")).toContain("because no attempts were left: 2 times");
  await cluster.restart(cluster.masters);
  await until(async () => expect(await kim.run("why cron")).toContain(skipped));
  expect(await view("timeline")).toContain(`shop/cron ${skipped}`);
});
