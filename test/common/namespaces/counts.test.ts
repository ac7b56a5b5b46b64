// A member's counts, labels and tokens affect only the member's namespace.
// Guards: nothing beyond test/system/namespaces/isolation.test.ts.

import { join } from "node:path";
import { expect } from "vitest";
import type { QueuePage } from "../../../src/history/index.ts";
import { clusterTests } from "../cluster/tests.ts";
import { until } from "../cluster/until.ts";
import type { User } from "../cluster/user.ts";

const IDLE = { cmd: "exec sleep 600", cpus: 0.01, mem: 16, taskKillGracePeriodSeconds: 0 };
const CHANGE = "env.DB: db-v1 → db-v2";

let shop: User;
let bank: User;

const call = async (user: User, ...request: Parameters<User["request"]>) =>
  (await user.request(...request)).text;
const appOf = async (user: User, id: string) => JSON.parse(await user.get(`/v2/apps${id}`)).app;

const test = clusterTests({}, async (cluster) => {
  await cluster.createNamespace("bank");
  await cluster.createNamespace("shop", "--max tasks=3 --max stores=1");
  shop = await cluster.member("kim", "shop", "admin");
  bank = await cluster.member("lee", "bank");
});

test("a million instances are refused, and the most that is allowed stops no other team, also after a restart", async (cluster) => {
  await call(shop, "PUT", "/v2/apps/shop/web", IDLE);
  expect(await shop.fails("service scale web 1000000")).toContain("SERVICE_INSTANCES_MAX");
  expect(await call(shop, "PUT", "/v2/apps/shop/web?force=true", { instances: 100_000 })).toContain(
    "deploymentId",
  );
  await until(async () => expect(await appOf(shop, "/shop/web")).toMatchObject({ tasksRunning: 3 }));
  await cluster.restart(cluster.services, "SIGTERM");
  await until(async () =>
    expect(await call(bank, "PUT", "/v2/apps/bank/site", IDLE)).toContain("deploymentId"),
  );
  await until(async () => expect(await appOf(bank, "/bank/site")).toMatchObject({ tasksRunning: 1 }));
  const queue = async () => JSON.parse(await call(shop, "GET", "/v2/queue")).queue;
  await until(async () => expect(await queue()).toMatchObject([{ count: 99_997 }]));
  await until(async () => expect(await shop.run("why web")).toContain("reached its limit tasks (3)"));
  await call(shop, "DELETE", "/v2/apps/shop/web?force=true");
});

test.real(
  "a request with very many definitions, and a job that no store value can hold, are refused",
  async () => {
    const apps = Array.from({ length: 20_000 }, (_, at) => ({ id: `a${at}`, cmd: "true" }));
    expect(await call(shop, "PUT", "/v2/groups/shop", { apps })).toContain("MEMBER_BODY_VALUES_MAX");
    const job = { id: "shop.large", description: "x".repeat(2_000_000), run: { cmd: "true" } };
    expect(await call(shop, "POST", "/v1/jobs", job)).toContain("JOB_CHARACTERS_MAX");
  },
);

test.real("labels work as their author meant, or are refused by name", async () => {
  const labels = { TEPUI_EVERY_AGENT: "yes", TEPUI_ROLLBACK_AFTER_SECONDS: "5m" };
  await call(bank, "PUT", "/v2/apps/bank/daemon", { ...IDLE, instances: 2, labels });
  await until(async () => expect(await appOf(bank, "/bank/daemon")).toMatchObject({ tasksRunning: 1 }));
  // An ordinary service would have queued or launched its second instance.
  expect(await call(bank, "GET", "/v2/queue")).not.toContain("/bank/daemon");
  expect(await appOf(bank, "/bank/daemon")).toMatchObject({
    tasks: [{ state: "TASK_RUNNING" }],
    labels: { TEPUI_EVERY_AGENT: "true", TEPUI_ROLLBACK_AFTER_SECONDS: "300" },
  });
  const invalid = { labels: { TEPUI_ROLLBACK_AFTER_SECONDS: "soon" } };
  expect(await call(bank, "PUT", "/v2/apps/bank/daemon", invalid)).toMatch(
    /TEPUI_ROLLBACK_AFTER_SECONDS.*must be a number of seconds/,
  );
});

test.real("further tokens give a namespace no further key-value stores", async (cluster) => {
  const put = (user: User) => call(user, "POST", "/tepui/v1/stores/own", { put: { a: "b" } });
  const responses: string[] = [];
  for (let at = 0; at < 6; at++) {
    const request = { principal: `ci-${at}`, namespace: "shop" };
    const { token } = JSON.parse(await call(shop, "POST", "/tepui/v1/tokens", request));
    responses.push(await put(cluster.withToken(token)));
  }
  expect(responses.map((each) => each.includes("NAMESPACE_STORES_FACTOR"))).toEqual([
    false,
    false,
    false,
    false,
    false,
    true,
  ]);
  expect(await put(bank)).toContain("revision");
});

test.real("events and why show a bad change only to its team", async (cluster) => {
  const viewer = await cluster.member("vic", "bank", "viewer");
  const follower = bank.start("events --follow --json");
  const deploy = (DB: string) =>
    call(bank, "PUT", "/v2/apps/bank/api?force=true", {
      ...IDLE,
      cmd: "test $DB = db-v1 || exit 3; exec sleep 600",
      instances: 2,
      env: { DB },
      upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
    });
  await deploy("db-v1");
  await until(async () => expect(follower.output()).toContain("bank/api deployment finished"));
  await deploy("db-v2");
  await until(async () => expect(follower.output()).toContain("bank/api crashed"));
  await follower.interrupt();
  expect(follower.output().match(/bank.api v2 deployed by bank:lee/g)).toHaveLength(1);
  expect(follower.output()).not.toContain("shop");

  expect(await bank.run("why api")).toMatch(
    new RegExp(`Last change: bank/api v2 deployed by bank:lee.*\n +${CHANGE}`),
  );
  const viewed = (await viewer.run("events api --since 1h")) + (await viewer.run("why api"));
  expect(viewed.match(/env.DB: changed .*values\)$/gm)).toHaveLength(2);
  expect(viewed).not.toContain("db-v");
  const listed = await shop.run("events --json");
  expect(listed).toContain("Namespace shop created");
  expect(listed).not.toMatch(/bank|db-v/);
  expect((await shop.attempt("why /bank/api")).output).not.toContain("Last change");
});

// The lock of a data directory needs a real socket.
test.realOnly("the debugger finds that outage in an export", async (cluster) => {
  const [{ index }] = JSON.parse(await bank.run("events api --changes --limit 1 --json"));
  const file = join(cluster.directory, "outage.tepui");
  await cluster.admin.run(`log export ${await cluster.dataDirectory()} ${file}`);
  const debugged = await cluster.admin.run(
    `debug ${file}`,
    `bisect service(bank/api).healthy < 2\ndiff ${index - 1} last\n`,
  );
  expect(Number(/^Entry (\d+)/m.exec(debugged)?.[1])).toBeGreaterThanOrEqual(index);
  expect(debugged).toContain(`~ service bank/api, changed by bank:lee\n    ${CHANGE}`);
});

test.real("tepui run waits at the limit tasks, and can be interrupted there", async (cluster) => {
  const sam = await cluster.member("sam", "shop");
  await cluster.admin.run("namespace update shop --max tasks=0");
  const patient = sam.start("run --name patient -- 'echo hello; exit 3'");
  const canceled = sam.start("run --name canceled -- true");
  const reason = "Namespace 'shop' has reached its limit tasks (0)";
  for (const each of [patient, canceled])
    await until(() => expect(each.output()).toContain(`waiting: ${reason}`));
  await canceled.interrupt();
  await until(async () => {
    const { rows }: QueuePage = JSON.parse(await sam.run("queue --json"));
    expect(rows.filter(({ kind }) => kind === "framework")).toMatchObject([
      { name: "patient", reason: "at-limit", message: expect.stringContaining(reason), expectedStart: null },
    ]);
  });
  await cluster.admin.run("namespace update shop --max tasks=10");
  expect(await patient.ended).toMatchObject({ code: 3, stdout: "hello\n" });
  expect(patient.output()).not.toContain("TASK_ERROR");
});
