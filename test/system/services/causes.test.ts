// A member asks why tasks ended and why others did not start, on a cluster with the settings of `tepui setup`.
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ClusterTask } from "../../../src/cli/client/tasks.ts";
import { assertDefined } from "../../../src/kernel/assert.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 40_000, interval: 2_000 };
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
    run: { ...SLEEP, instances: 2, gang: true, cmd: "sleep $((3 + 900 * TEPUI_INDEX)); exit 1" },
  },
  { id: "shop.slow", run: { ...SLEEP, timeLimitSeconds: 1 } },
];

let cluster: SetupCluster;
let kim: (script: string) => Promise<string>;

const view = (path: string) =>
  kim(
    `curl -sS --cacert "$TEPUI_CA" -H "Authorization: Bearer $TEPUI_TOKEN" "https://$TEPUI_MASTER/tepui/v1/history/${path}"`,
  );
const tasks = async (): Promise<readonly ClusterTask[]> => JSON.parse(await kim("tepui ps -a --json"));

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 2 });
  const { workstation, admin } = cluster;
  await workstation.run(
    "tepui namespace create shop --allow plain-processes --allow host-network --allow root=all",
    { env: admin },
  );
  const env = await cluster.member("kim", "shop", "developer");
  kim = (script) => workstation.run(`set -e\n${script}`, { env });
  for (const [at, app] of APPS.entries())
    await workstation.write(join(workstation.home, `app${at}.json`), JSON.stringify(app));
  for (const [at, job] of JOBS.entries())
    await workstation.write(join(workstation.home, `job${at}.json`), JSON.stringify(job));
  await kim("tepui job apply job?.json; tepui job start -d gang; tepui job start -d slow");
  await kim("tepui service apply -d app1.json app2.json; tepui service apply app0.json");
});

afterAll(() => cluster?.destroy());

test("ps, why and the web UI's list name the cause of each kill", async () => {
  await kim("tepui service scale web 1; tepui service restart web; tepui stop $(tepui ps -q /shop/web)");
  await expect
    .poll(async () => (await tasks()).flatMap(({ killCause }) => killCause ?? []).sort(), POLL)
    .toEqual(["gang-member-ended", "health-check", "scale-down", "time-limit", "update", "user"]);
  const all = await tasks();
  const why = (cause: string) => kim(`tepui why ${all.find(({ killCause }) => killCause === cause)?.id}`);
  const text = await why("health-check");
  expect(text).toMatch(/it was killed because it failed its health check: .*ECONNREFUSED/);
  expect(text).not.toContain("Terminated");
  expect(await why("user")).toMatch(/because a user stopped it: .*kim/);
  for (const flags of ["", "--at last"])
    expect(await kim(`tepui ps -a sick ${flags}`)).toMatch(/CAUSE\n.* killed .*health check failed/);
  expect(await view("tasks")).toContain('"reason":"scaled down"');
});

test("the timeline and why have the crashes of both agents", async () => {
  await expect
    .poll(() => view("timeline?search=crashed"), POLL)
    .toMatch(
      /"on ([^:]+): Command exited with status 3 \(3 times\); on (?!\1:)[^:]+: Command exited with status 3 \(3 times\)"/,
    );
  expect(await kim("tepui why crash")).toContain("earlier failures on");
});

test("skipped runs and restarts are shown, also after a restart of the master", async () => {
  const skipped = "skipped a run because another was still active (concurrencyPolicy FORBID)";
  const master = assertDefined(cluster.masters[0], "no master");
  await expect.poll(() => kim("tepui job show cron"), POLL).toContain(`The job ${skipped}: `);
  expect(await kim("tepui service show crash")).toContain("because no attempts were left: 2 times");
  await cluster.stop(master, "master", "SIGKILL");
  await cluster.start(master, "master");
  await expect.poll(() => kim("tepui why cron"), POLL).toContain(skipped);
  expect(await view("timeline")).toContain(`shop/cron ${skipped}`);
});
