// One services process runs all four frameworks. A bug in one of them, or a full store, must leave the others serving.
// Guards: data.

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Problem } from "../../../src/explain/problems/problem.ts";
import { serverNameOf } from "../../../src/frameworks/kubernetes/model.ts";
import { loadPki } from "../../../src/frameworks/kubernetes/pki/pki.ts";
import { Store } from "../../../src/frameworks/sdk/index.ts";
import { launcherCommand } from "../../../src/host/launcher.ts";
import { issueCertificate } from "../../../src/http/ca.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { STORE_VALUE_CHARACTERS_MAX } from "../../../src/state/limits.ts";
import { eventually, getJson, startTestCluster, type TestCluster } from "../../support/cluster.ts";
import { connectTo, type EtcdClient } from "../../support/etcd-client.ts";
import { type RunningCommand, startTepui } from "../../support/tepui.ts";

const FRAMEWORKS = ["marathon", "jobs", "docker", "kubernetes-dev"] as const;
type FrameworkName = (typeof FRAMEWORKS)[number];

let scratch: string;
let cluster: TestCluster;
let services: RunningCommand;
let port: number;

beforeAll(async () => {
  scratch = await mkdtemp(join(tmpdir(), "tepui-isolation-"));
  await writeFile(join(scratch, "key"), "a key that only this test knows, of 50 characters..");
  // The agent is too small for a control plane, so the test is the etcd adapter's only client.
  const masterFlags = ["--store-key", join(scratch, "key")];
  cluster = await startTestCluster({ masters: 1, mem: 190, masterFlags });
  port = cluster.port + 99;
  const flags = ["--master", cluster.apis.join(), "--listen", "127.0.0.1", "--port", String(port)];
  services = startTepui(["services", ...flags, "--docker-socket", join(scratch, "docker.sock")], {
    command: launcherCommand([`--import=${pathToFileURL(join(import.meta.dirname, "poison.ts"))}`]),
  });
  await cluster.ready();
  await eventually("the Kubernetes API", () => call("POST", "/v2/kubernetes", { name: "dev" }), 60_000);
  for (const name of FRAMEWORKS) await untilServing(name);
});

afterAll(async () => {
  services.child.kill("SIGTERM");
  await services.ended;
  await cluster.destroy();
  await rm(scratch, { recursive: true });
}, 60_000);

/** Paths without a version are Docker's. @throws Error with the status and the body */
function call(method: string, path: string, body?: object): Promise<string> {
  const target = /^\/v\d/.test(path)
    ? { host: "127.0.0.1", port }
    : { socketPath: join(scratch, "docker.sock") };
  const headers = { "Content-Type": "application/json" };
  return new Promise((resolve, reject) => {
    request({ ...target, method, path, headers, agent: false }, async (response) => {
      const [status, content] = [response.statusCode ?? 0, await text(response)];
      if (status < 300) resolve(content);
      else reject(new Error(`${status} ${content}`));
    })
      .on("error", reject)
      .end(JSON.stringify(body));
  });
}

/** Connects like the control plane. */
async function withEtcd<Value>(use: (etcd: EtcdClient) => Promise<Value>): Promise<Value> {
  const pki = await loadPki(new Store({ masters: cluster.apis, name: "kubernetes-dev" }));
  if (pki === undefined) throw new Error("the cluster has no certificates yet");
  const pair = await issueCertificate(
    pki.gatewayCa,
    { name: "control-plane", hosts: [], days: 1 },
    Date.now(),
  );
  const tls = {
    ...pair,
    ca: pki.gatewayCa.cert,
    servername: serverNameOf("etcd", "dev"),
    ALPNProtocols: ["h2"],
  };
  const etcd = await connectTo({
    usage: () => undefined,
    accept: (socket) => pipeline(socket, connect(port, "127.0.0.1", tls), socket, () => undefined),
    stop: () => undefined,
  });
  return await use(etcd).finally(() => etcd.close());
}

const TASK = { cmd: "sleep 600", cpus: 0.1, mem: 32, disk: 0 };

const create: Record<FrameworkName, (name: string) => Promise<unknown>> = {
  marathon: (id) => call("POST", "/v2/apps", { id, ...TASK, instances: 0 }),
  jobs: (id) => call("POST", "/v1/jobs", { id, run: TASK }),
  docker: (Name) => call("POST", "/configs/create", { Name, Data: "eA==" }),
  "kubernetes-dev": (name) => withEtcd((etcd) => etcd.put(`/registry/configmaps/${name}`, "x")),
};

const remove: typeof create = {
  marathon: (id) => call("DELETE", `/v2/apps/${id}`),
  jobs: (id) => call("DELETE", `/v1/jobs/${id}`),
  docker: (name) => call("DELETE", `/configs/${name}`),
  "kubernetes-dev": (name) => withEtcd((etcd) => etcd.delete(`/registry/configmaps/${name}`)),
};

let objects = 0;
const newName = (): string => `object-${objects++}`;

function untilServing(name: FrameworkName): Promise<unknown> {
  return eventually(`${name} to serve`, () => create[name](newName()), 30_000, services.stderr);
}

function logLines(...parts: readonly string[]): readonly string[] {
  const lines = (services.stdout() + services.stderr()).split("\n");
  return lines.filter((line) => parts.every((part) => line.includes(part)));
}

function untilProblem(pattern: RegExp): Promise<unknown> {
  return eventually(`the problem ${pattern}`, async () => {
    const view = await getJson(`http://${cluster.apis[0]}/tepui/v1/history/problems`);
    return (view as { problems: Problem[] }).problems.some(({ kind, text }) =>
      pattern.test(`${kind} ${text}`),
    );
  });
}

async function runningTasks(app: string): Promise<readonly string[]> {
  const { tasks } = JSON.parse(await call("GET", `/v2/apps/${app}/tasks`));
  return (tasks as { id: string; state: string }[]).flatMap(({ id, state }) =>
    state === "TASK_RUNNING" ? id : [],
  );
}

const FAILS = /^500 .*the framework failed and is restarting/;

test.each<[FrameworkName, RegExp, () => Promise<unknown>]>([
  [
    "marathon",
    /^set-aside Framework marathon has set aside the status updates of task poison\S+ until.*injected bug/,
    () => call("POST", "/v2/apps", { id: "poison", ...TASK }),
  ],
  [
    "jobs",
    /^framework-failed Framework jobs failed.*injected bug/,
    () => expect(create.jobs("poison")).rejects.toThrow(FAILS),
  ],
  [
    "docker",
    /^framework-failed Framework docker failed.*injected bug/,
    () => expect(create.docker("poison")).rejects.toThrow(FAILS),
  ],
  [
    "kubernetes-dev",
    /^framework-failed Framework kubernetes-dev failed.*injected bug/,
    () => call("PUT", "/v2/kubernetes/dev", { pauseImage: "poison" }),
  ],
])(
  "an exception in %s leaves the other three serving",
  { timeout: 90_000 },
  async (name, problem, inject) => {
    const others = FRAMEWORKS.filter((each) => each !== name);
    const stops = () => others.map((each) => logLines("framework stopped", each).length);
    const before = stops();
    await inject();
    await eventually(
      "the error in the log",
      () => logLines("framework failed", name, "injected bug").length > 0,
    );
    await Promise.all(others.map((each) => create[each](newName())));
    await untilProblem(problem);
    await untilServing(name);
    await eventually("the end of the term in the log", () => logLines("framework stopped", name).length > 0);
    expect(stops()).toEqual(before);
  },
);

test("recovery discards the changes of a failed step", async () => {
  await expect(call("GET", "/v1/jobs/poison")).rejects.toThrow(/^404/);
  await expect(call("GET", "/configs/poison")).rejects.toThrow(/^404/);
});

test("an unreadable Kubernetes cluster is a problem, and no other one gets its ranges", async () => {
  const store = new Store({ masters: cluster.apis, name: "kubernetes" });
  expect(await store.logFormat()).toBe(FORMAT_VERSION);
  const valid = (await store.get("cluster/dev"))?.value ?? "";
  await store.change({ put: { "cluster/dev": '{"recordVersion":2}' } });
  await untilProblem(/^unreadable-record .*"cluster\/dev" in the store kubernetes is from a newer release/);
  await expect(call("POST", "/v2/kubernetes", { name: "other" })).rejects.toThrow(/^500 .*newer release/);
  await store.change({ put: { "cluster/dev": valid } });
  await untilServing("kubernetes-dev");
}, 60_000);

test("a full store refuses new work in each API, and allows deletions and the replacement of a task", async () => {
  for (const name of FRAMEWORKS) await create[name]("old");
  await call("POST", "/v2/apps", { id: "web", ...TASK });
  const first = await eventually("a task", async () => (await runningTasks("web"))[0]);
  const stops = logLines("framework stopped").length;
  const filler = new Store({ masters: cluster.apis, name: "filler" });
  const keys: string[] = [];
  for (let size = STORE_VALUE_CHARACTERS_MAX; size >= 1;) {
    const key = `k${keys.length}`;
    if ((await filler.change({ put: { [key]: "x".repeat(size) } })).ok) keys.push(key);
    else size /= 4;
  }
  for (const name of FRAMEWORKS) {
    // A framework learns that the store is full from its next write.
    await remove[name]("old");
    await expect(create[name]("new")).rejects.toThrow(/^(507|8 RESOURCE_EXHAUSTED).*the store is full/);
  }
  await untilProblem(/^store-full/);
  await expect(call("PUT", "/v2/apps/web?force=true", { instances: 2 })).rejects.toThrow(/^507/);
  await call("DELETE", `/v2/apps/web/tasks/${first}`);
  await eventually("a replacement", async () => (await runningTasks("web")).some((id) => id !== first));
  await call("PUT", "/v2/apps/web?force=true", { instances: 0 });
  const replica = JSON.stringify({ metadata: { ownerReferences: [{ kind: "ReplicaSet" }] } });
  await withEtcd((etcd) => etcd.put("/registry/pods/default/replacement", replica));
  expect(logLines("framework stopped")).toHaveLength(stops);
  await expect(
    call("POST", "/v2/kubernetes", { name: "b", programs: { directory: "/x".repeat(25_000) } }),
  ).rejects.toThrow(/^507/);
  await filler.change({ delete: keys });
  for (const name of FRAMEWORKS) await untilServing(name);
}, 180_000);
