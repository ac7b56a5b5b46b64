// The gang scheduler of the guide on a secured cluster. It runs from another directory, on the built package, and the
// masters know nothing about it.
// Guards: nothing.
import { type ChildProcess, spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Spec, State } from "../../../examples/gang/gang.ts";
import { findDnsPorts } from "../../../src/host/daemons/local-cluster.ts";
import type { ManagedWorkload } from "../../../src/host/framework/index.ts";
import { eventually, freePorts, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { installGangExample } from "../../support/gang-example.ts";
import { sandboxFile } from "../../support/sandboxes.ts";
import { tepui } from "../../support/tepui.ts";

const ROLES = { admin: "admin", platform: "framework", kim: "member", lee: "member", agents: "agent" };
type User = keyof typeof ROLES;

interface Scheduler {
  readonly child: ChildProcess;
  readonly url: string;
}

const resolver = new Resolver({ timeout: 1_000, tries: 2 });
const children: ChildProcess[] = [];
let project: string;
let cluster: TestCluster;
let first: Scheduler;
let second: Scheduler;

const environmentOf = (user: User) => ({ TEPUI_PRINCIPAL: user, TEPUI_SECRET: `${user}-secret` });

async function cli(user: User, ...args: string[]): Promise<string> {
  const env = { ...environmentOf(user), TEPUI_MASTER: cluster.apis.join() };
  const { code, stdout, stderr } = await tepui(args, { env });
  expect(code, stderr).toBe(0);
  return stdout;
}

async function request(user: User | null, url: string, method = "GET", body?: object) {
  const authorization = user === null ? {} : { Authorization: `Basic ${btoa(`${user}:${user}-secret`)}` };
  const headers = { ...authorization, "Content-Type": "application/json" };
  const response = await fetch(url, {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await response.text();
  return { status: response.status, body: text === "" ? undefined : JSON.parse(text) };
}

async function startScheduler(user: User): Promise<Scheduler> {
  const child = spawn(process.execPath, ["main.ts", cluster.apis.join(), "0"], {
    cwd: project,
    env: environmentOf(user),
    stdio: ["ignore", "pipe", process.env.TEPUI_TEST_KEEP === "1" ? "inherit" : "ignore"],
  });
  children.push(child);
  const [line] = await once(child.stdout, "data");
  const url = `${/http\S+/.exec(String(line))}/v1/workloads`;
  await eventually("a leader", async () => {
    const { status, body } = await request("admin", url);
    if (status !== 200) throw new Error(`${status} ${body.message}`);
    return true;
  });
  return { child, url };
}

function allReduce(workers: number, staySeconds: number, more: object = {}) {
  const command = `${process.execPath} ${join(project, "all-reduce.mjs")}`;
  return { workers, cpus: 0.4, mem: 128, command, env: { STAY_SECONDS: String(staySeconds) }, ...more };
}

function gangIn(
  phase: "running" | "finished",
  user: User,
  url: string,
): Promise<ManagedWorkload<Spec, State>> {
  let gang: ManagedWorkload<Spec, State>;
  const check = async () => {
    gang = (await request(user, url)).body;
    return gang.tasks.length > 0 && gang.tasks.every((task) => task.phase === phase) && gang;
  };
  return eventually(`the workers to be ${phase}:`, check, 30_000, () => JSON.stringify(gang));
}

beforeAll(async () => {
  project = await installGangExample(tmpdir());
  const users = Object.entries(ROLES).map(([name, role]) => `${name} ${name}-secret ${role}\n`);
  await writeFile(join(project, "credentials"), users.join(""), { mode: 0o600 });
  await writeFile(join(project, "agent"), "agents agents-secret\n", { mode: 0o600 });
  Object.assign(process.env, environmentOf("admin"));
  const port = await freePorts();
  const dnsPorts = await findDnsPorts(1, port);
  resolver.setServers([`127.0.0.1:${dnsPorts[0]?.dns}`]);
  cluster = await startTestCluster({
    masters: 1,
    agents: 2,
    cpus: 1,
    port,
    dnsPorts,
    masterFlags: ["--dns-forwarders", "none", "--credentials", join(project, "credentials")],
    agentFlags: ["--credential", join(project, "agent")],
  });
  await cluster.ready();
  const allowed = ["plain-processes", "host-network", "root=all"].flatMap((rule) => ["--allow", rule]);
  await cli("admin", "namespace", "create", "shop", "--developer", "kim", "--viewer", "lee", ...allowed);
  first = await startScheduler("platform");
  second = await startScheduler("platform");
});

afterAll(async () => {
  for (const child of children) child.kill("SIGKILL");
  await cluster?.destroy();
  await rm(project, { recursive: true, force: true });
});

test("workers on two agents find each other, and appear in DNS, why and the web UI", async () => {
  // Through the standby.
  const created = await request("admin", `${second.url}/sum`, "PUT", allReduce(3, 600));
  expect(created).toEqual({ status: 200, body: { path: "/sum", version: 1 } });
  const { tasks } = await gangIn("running", "admin", `${second.url}/sum`);
  for (const { id, index } of tasks) {
    const stdout = await sandboxFile(cluster, id, "stdout");
    const line = `rank ${index} of 3: the sum is 6`;
    await eventually(line, async () => (await readFile(stdout, "utf8")).includes(line));
  }

  const records = await eventually("DNS records", async () => {
    const all = await resolver.resolveSrv("_sum._tcp.gangs.mesos");
    return all.length === 3 && all;
  });
  expect(records.map(({ port }) => port).sort()).toEqual(tasks.flatMap(({ ports }) => ports).sort());
  const why = await cli("admin", "why", "/sum");
  expect(why).toContain("it belongs to the gang /sum");
  expect(why).toContain("admin changed gang /sum (via platform)");
  const { body } = await request("admin", `http://${cluster.apis[0]}/tepui/v1/history/tasks`);
  expect(new Set(body.rows.map(({ agentId }: { agentId: string }) => agentId)).size).toBe(2);
  expect(body.rows).toMatchObject(tasks.map(() => ({ framework: "gangs", workload: "sum" })));
});

test("a gang that does not fit starts no worker, why explains it, and a standby takes over", async () => {
  const before = await gangIn("running", "admin", `${first.url}/sum`);
  expect((await request("kim", `${first.url}/shop/train`, "PUT", allReduce(2, 0))).status).toBe(200);
  await eventually("the demand", async () =>
    (await cli("kim", "why", "/shop/train")).includes("/shop/train: 2 tasks of"),
  );
  first.child.kill("SIGKILL");
  expect((await gangIn("running", "admin", `${second.url}/sum`)).tasks).toEqual(before.tasks);
  const waiting = await request("kim", `${second.url}/shop/train`);
  expect(waiting.body).toMatchObject({ state: { phase: "waiting" }, tasks: [] });

  expect((await request("admin", `${second.url}/sum`, "DELETE")).status).toBe(204);
  const { state } = await gangIn("finished", "kim", `${second.url}/shop/train`);
  expect(state).toMatchObject({ phase: "succeeded", failures: 0 });
  expect(await cli("kim", "why", "/shop/train")).not.toContain("REVIVE");
  const { body } = await request("kim", `http://${cluster.apis[0]}/tepui/v1/history/tasks`);
  expect(body.rows).toMatchObject([0, 1].map(() => ({ role: "shop", workload: "shop/train" })));
});

test("the API authorizes each user by path", async () => {
  const { url } = second;
  const tooLarge = allReduce(100, 0);
  expect((await request("admin", `${url}/private`, "PUT", tooLarge)).status).toBe(200);
  expect((await request(null, url)).status).toBe(401);
  expect((await request("kim", `${url}/private`)).status).toBe(403);
  expect((await request("kim", `${url}/private`, "DELETE")).status).toBe(403);
  expect((await request("kim", `${url}/other`, "PUT", tooLarge)).status).toBe(403);
  expect((await request("lee", `${url}/shop/other`, "PUT", tooLarge)).status).toBe(403);
  expect((await request("kim", `${url}/shop/other`)).status).toBe(404);
  const invalid = await request("kim", `${url}/shop/other`, "PUT", { workers: 0 });
  expect(invalid).toMatchObject({ status: 422, body: { message: "workers must be 1 to 500" } });
  const { workloads } = (await request("lee", url)).body;
  expect(workloads).toMatchObject([{ path: "/shop/train", spec: { env: { STAY_SECONDS: "(redacted)" } } }]);

  second.child.kill("SIGTERM");
  expect(await once(second.child, "exit")).toEqual([0, null]);
});

test("a developer runs the framework for one namespace, with no other rights", async () => {
  const { url } = await startScheduler("kim");
  const outside = await request("admin", `${url}/outside`, "PUT", allReduce(1, 0));
  expect(outside).toMatchObject({ status: 403, body: { message: expect.stringContaining("the role *") } });
  expect((await request("kim", `${url}/shop/own`, "PUT", allReduce(2, 0))).status).toBe(200);
  await gangIn("finished", "kim", `${url}/shop/own`);
});
