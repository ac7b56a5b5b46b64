// Tests authentication on a secured cluster of real processes.
// Guards: access.
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { PATH_NAMES } from "../../../src/api/endpoints/routes.ts";
import { AGENT_CALLS, AGENT_PATHS, EXECUTOR_CALLS } from "../../../src/contract/calls/agent-calls.ts";
import { MASTER_CALLS, SCHEDULER_CALLS } from "../../../src/contract/calls/master-calls.ts";
import { Framework, type Offer, taskInfo } from "../../../src/frameworks/sdk/index.ts";
import { eventually, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { sandboxFile } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";

const ADMIN = { TEPUI_PRINCIPAL: "kim", TEPUI_SECRET: "kims-secret" };

let cluster: TestCluster;
let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "tepui-access-"));
  const credentials = join(dir, "credentials");
  const credential = join(dir, "credential");
  await writeFile(credentials, "kim kims-secret admin\nagents agents-secret agent\n", { mode: 0o600 });
  await writeFile(credential, "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, ADMIN);
  cluster = await startTestCluster({
    masters: 1,
    masterFlags: ["--credentials", credentials],
    agentFlags: ["--credential", credential],
  });
  await cluster.ready();
});

afterAll(async () => {
  await cluster.destroy();
  await rm(dir, { recursive: true });
});

test("returns 401 to unauthenticated clients on every non-public route and call", async () => {
  const master = `http://${cluster.apis[0]}`;
  const agent = `http://${agentApi()}`;
  const requests: (readonly [string, Promise<Response>])[] = [
    ...PATH_NAMES.map((name) => {
      const [method = "", path = ""] = name.split(" ");
      return [name, fetch(master + path, { method: method === "ANY" ? "GET" : method })] as const;
    }),
    ...AGENT_PATHS.map(({ path }) => [`agent ${path}`, fetch(agent + path)] as const),
    ...calls(`${master}/api/v1`, Object.keys(MASTER_CALLS)),
    ...calls(`${master}/api/v1/scheduler`, Object.keys(SCHEDULER_CALLS)),
    ...calls(
      `${agent}/api/v1`,
      AGENT_CALLS.map(({ type }) => type),
    ),
    ...calls(
      `${agent}/api/v1/executor`,
      EXECUTOR_CALLS.map(({ type }) => type),
    ),
  ];
  const open: string[] = [];
  for (const [name, response] of requests) {
    const { status, headers } = await response;
    if (status !== 401) open.push(name);
    else expect(headers.get("www-authenticate"), name).toMatch(/^Basic realm=/);
  }
  expect(open).toEqual([
    "ANY /health",
    "ANY /version",
    "ANY /redirect",
    "GET /ui",
    "GET /tepui/v1/leader",
    "GET /tepui/v1/sign-in",
    "GET /tepui/v1/authority",
    "GET /tepui/v1/disk-pressure",
    "GET /tepui/v1/store-key-ids",
    "GET /tepui/v1/committed",
    "POST /tepui/v1/forwarded-usage",
    "GET /tepui/v1/downloads",
    "agent /health",
    "agent /version",
  ]);
});

test("an executor's token is valid only for that executor", async () => {
  const framework = new Framework({ masters: cluster.apis, name: "own executors" });
  const offers = new Promise<Offer>((resolve) =>
    framework.on("offers", ([offer]) => offer && resolve(offer)),
  );
  await framework.start();
  const offer = await offers;
  const value = "echo $MESOS_EXECUTOR_AUTHENTICATION_TOKEN > part; mv part token; exec sleep 1000";
  const tasks = ["one", "two"].map((id) => {
    const { command: _none, ...task } = taskInfo(id, { id, cpus: 0.1, mem: 32, command: "" }, offer);
    const resources = task.resources ?? [];
    return {
      ...task,
      executor: { executor_id: { value: id }, type: "CUSTOM", command: { value }, resources },
    } as const;
  });
  await framework.accept([offer], [{ type: "LAUNCH", launch: { task_infos: tasks } }], 0);
  const token = (await readFile(await sandboxFile(cluster, "one", "token"), "utf8")).trim();
  await sandboxFile(cluster, "two", "token");

  const subscribe = async (executor: string, headers: Readonly<Record<string, string>>): Promise<number> => {
    const ids = { framework_id: { value: framework.id() }, executor_id: { value: executor } };
    const response = await post(
      `http://${agentApi()}/api/v1/executor`,
      { type: "SUBSCRIBE", subscribe: {}, ...ids },
      headers,
    );
    await response.body?.cancel();
    return response.status;
  };
  const bearer = { Authorization: `Bearer ${token}` };
  expect(await subscribe("one", {})).toBe(401);
  expect(await subscribe("two", bearer)).toBe(403);
  expect(await subscribe("one", bearer)).toBe(200);
  const pruneCall = { type: "PRUNE_IMAGES" };
  expect((await post(`http://${agentApi()}/api/v1`, pruneCall, bearer)).status).toBe(403);
  expect((await post(`http://${cluster.apis[0]}/api/v1`, { type: "GET_STATE" }, bearer)).status).toBe(401);
  await framework.stop({ teardown: true });
});

test("a token has its role's permissions until it is revoked, and the log records the principal", async () => {
  const run = async (args: string, env: Readonly<Record<string, string>> = ADMIN) =>
    await tepui([...args.split(" "), "--master", cluster.apis[0] ?? ""], { env });
  const token = (await run("tokens create vera --role viewer")).stdout.trim();
  const vera = { TEPUI_TOKEN: token };
  const [set, can] = await Promise.all([run("weights set dev=2", vera), run("can-i set weight dev", vera)]);
  expect(set.stderr).toContain("the role viewer does not have update_weights");
  expect(can.stdout).toMatch(/^no, as vera: /);
  expect(await run("weights set dev=2")).toMatchObject({ code: 0 });
  expect((await run("state")).stdout).toContain("kim set the weight of dev");
  await run(`tokens revoke ${token}`);
  expect((await run("weights list", vera)).stderr).toContain("expired or revoked");
  await eventually("the log to be written", async () => {
    const { stdout } = await tepui(["log", "cat", `${cluster.dataDirectory}/${cluster.masters[0]?.name}`]);
    expect(stdout).not.toContain(token.split("_")[2]);
    return stdout.includes("WeightsUpdated dev 2 (by kim)");
  });
});

function agentApi(): string {
  return cluster.agents[0]?.api ?? "";
}

function calls(url: string, types: readonly string[]): (readonly [string, Promise<Response>])[] {
  return types.map((type) => [`${url} ${type}`, post(url, { type })] as const);
}

function post(url: string, body: unknown, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
  return fetch(url, {
    method: "POST",
    headers: { "Content-Type": "application/json", Accept: "application/json", ...headers },
    body: JSON.stringify(body),
  });
}
