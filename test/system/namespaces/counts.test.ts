// On a secured cluster, a member's counts, labels and tokens affect only the member's namespace.
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Environment } from "../../machines/machine.ts";
import { type SetupCluster, startSetupCluster } from "../../machines/setup-cluster.ts";

const POLL = { timeout: 60_000, interval: 1_000 };
const CURL = "curl -sS --cacert $TEPUI_CA --oauth2-bearer $TEPUI_TOKEN";
const IDLE = { cmd: "exec sleep 600", cpus: 0.01, mem: 16, taskKillGracePeriodSeconds: 0 };

let cluster: SetupCluster;
let shop: Environment;
let bank: Environment;

const run = (env: Environment, script: string) => cluster.workstation.run(script, { env });
const urlOf = (port: number, path: string) => `https://${cluster.servers[0]?.address}:${port}${path}`;

async function call(env: Environment, method: string, path: string, body?: object): Promise<string> {
  if (body !== undefined)
    await cluster.workstation.write(`${cluster.workstation.home}/body.json`, JSON.stringify(body));
  return await run(
    env,
    `${CURL} -X ${method} ${body === undefined ? "" : "--json @body.json"} '${urlOf(5059, path)}'`,
  );
}

const appOf = async (env: Environment, id: string) => JSON.parse(await call(env, "GET", `/v2/apps${id}`)).app;

beforeAll(async () => {
  cluster = await startSetupCluster({ masters: 1, agents: 1 });
  const rules = "--allow plain-processes --allow host-network --allow root=all";
  await run(
    cluster.admin,
    `tepui namespace create bank ${rules} && tepui namespace create shop ${rules} --max tasks=3 --max stores=1`,
  );
  shop = await cluster.member("kim", "shop", "admin");
  bank = await cluster.member("lee", "bank", "developer");
});

afterAll(() => cluster?.destroy());

test("a million instances are refused, and the most that is allowed stops no other team, also after a restart", async () => {
  await call(shop, "PUT", "/v2/apps/shop/web", IDLE);
  await expect(run(shop, "tepui service scale web 1000000")).rejects.toThrow("SERVICE_INSTANCES_MAX");
  expect(await call(shop, "PUT", "/v2/apps/shop/web?force=true", { instances: 100_000 })).toContain(
    "deploymentId",
  );
  await expect.poll(() => appOf(shop, "/shop/web"), POLL).toMatchObject({ tasksRunning: 3 });
  for (const server of cluster.masters) {
    await cluster.stop(server, "services");
    await cluster.start(server, "services");
  }
  await expect.poll(() => call(bank, "PUT", "/v2/apps/bank/site", IDLE), POLL).toContain("deploymentId");
  await expect.poll(() => appOf(bank, "/bank/site"), POLL).toMatchObject({ tasksRunning: 1 });
  const queue = async () => JSON.parse(await call(shop, "GET", "/v2/queue")).queue;
  await expect.poll(queue, POLL).toMatchObject([{ count: 99_997 }]);
  await expect.poll(() => run(shop, "tepui why web || true"), POLL).toContain("reached its limit tasks (3)");
  await call(shop, "DELETE", "/v2/apps/shop/web");
});

test("a request with very many definitions, and a job that no store value can hold, are refused", async () => {
  const apps = Array.from({ length: 20_000 }, (_, at) => ({ id: `a${at}`, cmd: "true" }));
  expect(await call(shop, "PUT", "/v2/groups/shop", { apps })).toContain("MEMBER_BODY_VALUES_MAX");
  const job = { id: "shop.large", description: "x".repeat(2_000_000), run: { cmd: "true" } };
  expect(await call(shop, "POST", "/v1/jobs", job)).toContain("JOB_CHARACTERS_MAX");
});

test("labels work as their author meant, or are refused by name", async () => {
  const labels = { TEPUI_EVERY_AGENT: "yes", TEPUI_ROLLBACK_AFTER_SECONDS: "5m" };
  await call(bank, "PUT", "/v2/apps/bank/daemon", { ...IDLE, instances: 2, labels });
  await expect.poll(() => appOf(bank, "/bank/daemon"), POLL).toMatchObject({ tasksRunning: 1 });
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

test("further tokens give a namespace no further key-value stores", async () => {
  const put = (env: Environment) =>
    run(env, `${CURL} --json '{"put": {"a": "b"}}' ${urlOf(5050, "/tepui/v1/stores/own")}`);
  const responses: string[] = [];
  for (let at = 0; at < 6; at++) {
    const request = JSON.stringify({ principal: `ci-${at}`, namespace: "shop" });
    const { token } = JSON.parse(
      await run(shop, `${CURL} --json '${request}' ${urlOf(5050, "/tepui/v1/tokens")}`),
    );
    responses.push(await put({ ...shop, TEPUI_TOKEN: token }));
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

test("events and why show a bad change only to its team, and the debugger finds the outage in an export", async () => {
  const viewer = await cluster.member("vic", "bank", "viewer");
  const follower = cluster.workstation.start("events", ["tepui", "events", "--follow", "--json"], {
    env: bank,
  });
  const deploy = (DB: string) =>
    call(bank, "PUT", "/v2/apps/bank/api?force=true", {
      ...IDLE,
      cmd: 'case "$DB" in *1) exec sleep 600;; esac; exit 3',
      instances: 2,
      env: { DB },
      upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
    });
  await deploy("db-v1");
  await expect.poll(follower.log, POLL).toContain("bank/api deployment finished");
  await deploy("db-v2");
  await expect.poll(follower.log, POLL).toContain("bank/api crashed");
  await follower.stop();
  expect(follower.log().match(/bank.api v2 deployed by bank:lee/g)).toHaveLength(1);
  expect(follower.log()).not.toContain("shop");

  const change = "env.DB: db-v1 → db-v2";
  expect(await run(bank, "tepui why api")).toMatch(
    new RegExp(`Last change: bank/api v2 deployed by bank:lee.*\n +${change}`),
  );
  const viewed = await run(viewer, "tepui events api --since 1h && tepui why api");
  expect(viewed.match(/env.DB: changed/g)).toHaveLength(2);
  expect(viewed).not.toContain("db-v");
  const listed = await run(shop, "tepui events --json");
  expect(listed).toContain("Namespace shop created");
  expect(listed).not.toMatch(/bank|db-v/);
  expect(await run(shop, "tepui why /bank/api 2>&1 || true")).not.toContain("Last change");

  const [{ index }] = JSON.parse(await run(bank, "tepui events api --changes --limit 1 --json"));
  const debugged = await cluster.masters[0]?.run(`tepui log export /var/lib/tepui/master /var/lib/outage.tepui
    printf '%s\\n' 'bisect service(bank/api).healthy < 2' 'diff ${index - 1} last' | tepui debug /var/lib/outage.tepui`);
  expect(Number(/^Entry (\d+)/m.exec(debugged ?? "")?.[1])).toBeGreaterThanOrEqual(index);
  expect(debugged).toContain(`~ service bank/api, changed by bank:lee\n    ${change}`);
});
