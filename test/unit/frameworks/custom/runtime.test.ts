// What `tepui/framework` promises to any core: persist then act, isolation, declarations and adoption.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { gangs } from "../../../../examples/gang/gang.ts";
import { NETWORK_ATTRIBUTE } from "../../../../src/contract/cluster-network.ts";
import type { Offer } from "../../../../src/contract/types.ts";
import { customFramework } from "../../../../src/frameworks/custom/framework.ts";
import {
  MANAGED_JSON_CHARACTERS_MAX,
  MANAGED_PATH_CHARACTERS_MAX,
  MANAGED_TASKS_MAX,
  NAMESPACE_WORKLOADS_MAX,
} from "../../../../src/frameworks/custom/limits.ts";
import type { AnyCore, StoredEntry } from "../../../../src/frameworks/custom/model.ts";
import { parseSpec } from "../../../../src/frameworks/custom/requests.ts";
import { ConfigStore } from "../../../../src/frameworks/runtime/config-store.ts";
import type { SchedulerAction } from "../../../../src/frameworks/runtime/core.ts";
import { steadyClock } from "../../../../src/frameworks/runtime/steady-time.ts";
import type { KeyStore, StoreValue } from "../../../../src/frameworks/sdk/index.ts";
import { type Namespaces, NO_NAMESPACES } from "../../../../src/frameworks/shared/definitions/namespaces.ts";
import { type Decision, type DecisionContext, startFramework } from "../../../../src/host/framework/index.ts";
import { nodeRandom } from "../../../../src/host/node/random.ts";
import { restartGroupOf } from "../../../../src/kernel/declarations/restart-group.ts";
import { deferred } from "../../../../src/kernel/deferred.ts";
import { asMillis } from "../../../../src/kernel/ids.ts";
import { simulate } from "../../../../src/testkit/index.ts";
import { agentOf, survivorOf } from "../runtime/survivors.ts";

const SIZE = { cpus: 1, mem: 32 };
const TRAIN = gangs.parse({ workers: 2, command: "train", image: "torch" });
const STOPPED_CLOCK = {
  wallMs: () => asMillis(0),
  monotonicMs: () => asMillis(0),
  after: () => ({ cancel: () => undefined }),
};

function offerOf(agent: string, role = "*"): Offer {
  const offer = agentOf(agent, [
    { name: "cpus", type: "SCALAR", scalar: { value: 4 } },
    { name: "mem", type: "SCALAR", scalar: { value: 1024 } },
    { name: "ports", type: "RANGES", ranges: { range: [{ begin: 31_000, end: 31_010 }] } },
  ]);
  const attributes = [{ name: NETWORK_ATTRIBUTE, type: "TEXT", text: { value: "cluster" } }] as const;
  return { ...offer, attributes, allocation_info: { role } };
}

type Stored = ReadonlyMap<string, Exclude<StoreValue, string>>;

/** One term, on a copy of the store. */
async function startTerm(core: AnyCore, before: Stored = new Map(), current: Namespaces = NO_NAMESPACES) {
  const store = new Map(before);
  const sent: SchedulerAction[] = [];
  const disk = { ready: Promise.resolve() };
  const framework = customFramework({
    core,
    store: {} as KeyStore,
    scheduler: { masters: [] },
    namespaces: { ready: Promise.resolve(), current, watch: () => () => undefined },
    onError: () => undefined,
    denialOf: async () => undefined,
  });
  const configs = new ConfigStore([]);
  const persist = async (groups: readonly (readonly StoredEntry[])[]): Promise<void> => {
    await disk.ready;
    for (const [key, value] of [...configs.split(groups.flat().map(framework.encode))].flat())
      if (value === undefined) store.delete(key);
      else store.set(key, typeof value === "string" ? { value } : value);
  };
  const term = await framework.recover(
    [...store].map(([key, { value }]) => ({ key, value, version: 1 })),
    { clock: steadyClock(STOPPED_CLOCK), random: nodeRandom(), persist, send: (action) => sent.push(action) },
    { leaseVersion: 1, fail: expect.unreachable, orphans: () => [], adoptOrphans: async () => undefined },
  );
  const launched = () =>
    sent
      .flatMap((action) => (action.kind === "accept" ? action.operations : []))
      .flatMap(({ launch }) => launch?.task_infos ?? []);
  const subscribe = () => term.handle({ kind: "subscribed", frameworkId: "f" });
  const offer = (role?: string) => term.handle({ kind: "offers", offers: [offerOf("a1", role)] });
  const run = (id: string) =>
    term.handle({ kind: "status", status: { task_id: { value: id }, state: "TASK_RUNNING" } });
  return { term, workloads: term.core, store, sent, disk, launched, subscribe, offer, run };
}

test("a launch waits for the store, and a gang is unready until all of its workers run", async () => {
  const { workloads, store, disk, launched, subscribe, offer, run } = await startTerm(gangs);
  await subscribe();
  await workloads.put("/train", TRAIN);
  const written = deferred();
  disk.ready = written.promise;
  const offered = offer();
  await new Promise(setImmediate);
  expect([workloads.current()[0]?.tasks.length, launched()]).toEqual([2, []]);
  written.resolve();
  await offered;
  const ids = launched().map(({ task_id }) => task_id.value);
  for (const id of ids) {
    expect(store.get("progress/train")?.declares).toEqual({ paths: ["/train"], unreadyTasks: ids });
    await run(id);
  }
  expect([ids.length, store.get("progress/train")?.declares]).toEqual([2, { paths: ["/train"] }]);
});

test("a container in a namespace uses its role and network, under the workload's service name", async () => {
  const namespaces = { policies: new Map([["shop", {} as never]]), hasClusterNetwork: true };
  const { workloads, launched, subscribe, offer } = await startTerm(gangs, new Map(), namespaces);
  await subscribe();
  await workloads.put("/shop/train", TRAIN);
  await offer("*");
  expect(launched()).toEqual([]);
  await offer("shop");
  const port = workloads.current()[0]?.tasks[0]?.ports[0];
  expect(launched()[0]?.container?.network_infos).toMatchObject([
    {
      name: "cluster",
      port_mappings: [{ host_port: port, container_port: port }],
      labels: { labels: [{ value: "train.shop" }, { value: "shop" }] },
    },
  ]);
});

test.each([true, false])(
  "an agent without the cluster network is used if host-network is %s",
  async (hostNetwork) => {
    const namespaces = { policies: new Map([["shop", { hostNetwork } as never]]), hasClusterNetwork: true };
    const { term, workloads, launched, subscribe } = await startTerm(gangs, new Map(), namespaces);
    await subscribe();
    expect(await workloads.put("/shop", TRAIN)).toMatchObject({ ok: false, error: { status: 422 } });
    await workloads.put("/shop/train", TRAIN);
    await term.handle({ kind: "offers", offers: [{ ...offerOf("a1", "shop"), attributes: [] }] });
    const networks = launched().map(({ container }) => container?.network_infos?.[0]?.name);
    expect(networks).toEqual(hostNetwork ? ["bridge", "bridge"] : []);
  },
);

test("after a restore, a newer gang is adopted, and one without a workload is left alone", async () => {
  const old = await startTerm(gangs);
  await old.subscribe();
  await old.workloads.put("/train", TRAIN);
  const backup = new Map(old.store);
  await old.workloads.put("/new", TRAIN);
  await old.offer();
  const survivors = old.launched().map((info) => survivorOf(info));

  const { term, workloads, sent, subscribe, run } = await startTerm(gangs, backup);
  const states = survivors.map((task) => term.adopter?.classify(task, new Set()).state);
  expect(states).toEqual(["adopted", "adopted", "orphan", "orphan"]);
  await term.adopter?.adopt({ tasks: survivors.slice(0, 2), agents: [], live: new Set() });
  await subscribe();
  for (const { info } of survivors.slice(0, 2)) await run(info.task_id.value);
  const ports = old.workloads.current()[1]?.tasks.map((task) => ({ ports: task.ports }));
  expect(workloads.current()).toMatchObject([{ state: { phase: "running" }, tasks: ports }]);
  expect(sent.filter(({ kind }) => kind === "kill")).toEqual([]);
});

test("a path and a spec are accepted up to their limits", () => {
  const core: AnyCore = { ...gangs, parse: (body) => body as object };
  const accepts = (path: string, characters: number) =>
    parseSpec(core, path, { a: "x".repeat(characters - '{"a":""}'.length) }).ok;
  const path = "/a".repeat(MANAGED_PATH_CHARACTERS_MAX / 2);
  expect(accepts(path, MANAGED_JSON_CHARACTERS_MAX)).toBe(true);
  expect([accepts(`${path}a`, 100), accepts(path, MANAGED_JSON_CHARACTERS_MAX + 1)]).toEqual([false, false]);
});

test("a namespace at its limit of workloads can still change them, and affects no other", async () => {
  const namespaces = { policies: new Map([["shop", {} as never]]), hasClusterNetwork: true };
  const { workloads } = await startTerm({ ...gangs, decide: () => ({}) }, new Map(), namespaces);
  const put = async (path: string, spec = TRAIN) => (await workloads.put(path, spec)).ok;
  const paths = Array.from({ length: NAMESPACE_WORKLOADS_MAX }, (_, index) => `/shop/w${index}`);
  expect(await Promise.all(paths.map((path) => put(path)))).not.toContain(false);
  const results = [
    await put("/shop/more"),
    await put("/shop/w0", { ...TRAIN, workers: 3 }),
    await put("/other"),
  ];
  expect(results).toEqual([false, true, true]);
});

const launchOf = ({ agents }: DecisionContext, index: number) => ({
  index,
  slot: agents[0]?.take(SIZE) ?? { host: "nowhere", ports: [] },
  command: "true",
});

test.each<[string, (context: DecisionContext, spec: object) => Decision<unknown>]>([
  ["same index", (context) => ({ launch: [launchOf(context, 0), launchOf(context, 0)] })],
  ["not between 0 and 499", (context) => ({ launch: [launchOf(context, MANAGED_TASKS_MAX)] })],
  [
    "used twice",
    (context) => ({ launch: [launchOf(context, 0)].flatMap((one) => [one, { ...one, index: 1 }]) }),
  ],
  [
    "must be strings",
    (context) => ({ launch: [{ ...launchOf(context, 0), environment: { N: 1 as never } }] }),
  ],
  ["must be positive", () => ({ demand: { cpus: Number.NaN, mem: 1, count: 1 } })],
  ["must be after nowMs", ({ nowMs }) => ({ wakeAtMs: nowMs })],
  ["the state is longer", () => ({ state: "x".repeat(70_000) })],
  ["not extensible", (_, spec) => ({ state: Object.assign(spec, { isChanged: true }) })],
])("an invalid decision affects only its workload: %s", async (error, decideBadly) => {
  const core: AnyCore = {
    ...gangs,
    decide({ path, spec, tasks }, context) {
      if (context.agents.length === 0) return tasks.length > 0 ? {} : { demand: { ...SIZE, count: 1 } };
      return path === "/bad" ? decideBadly(context, spec) : { launch: [launchOf(context, 0)] };
    },
    parse: (body) => body as object,
  };
  const { workloads, launched, subscribe, offer } = await startTerm(core);
  await subscribe();
  // A field that the built-in frameworks use for config files means nothing here.
  const spec = parseSpec(core, "/any", { configs: [{ name: "a" }], parameters: [null] });
  for (const path of ["/bad", "/good"])
    await workloads.put(path, spec.ok ? spec.value : expect.unreachable());
  await offer();
  expect(launched().map(({ name }) => name)).toEqual(["good"]);
  expect(workloads.current()[0]).toMatchObject({ error: expect.stringContaining(error), tasks: [] });
});

test("workloads whose launches exceed one ACCEPT wait for the next offer", async () => {
  const [size, environment] = [{ cpus: 0.01, mem: 1 }, { PADDING: "x".repeat(300_000) }];
  const { workloads, launched, subscribe, offer } = await startTerm({
    ...gangs,
    decide({ tasks }, { agents }) {
      if (tasks.length > 0) return {};
      const slot = agents[0]?.take(size);
      if (slot === undefined) return { demand: { ...size, count: 1 } };
      return { launch: [{ index: 0, slot, command: "true", environment }] };
    },
  });
  await subscribe();
  for (const name of "abcde") await workloads.put(`/${name}`, TRAIN);
  await offer();
  expect(launched()).toHaveLength(3);
  await offer();
  expect(launched().map(({ name }) => name)).toEqual([..."abcde"]);
});

test("the guide's first core runs a command once, and an exception in it fails a simulation", async () => {
  const guide = readFileSync(
    new URL("../../../../docs/guides/writing-a-framework.md", import.meta.url),
    "utf8",
  );
  const once: AnyCore = new Function(`${/^const once = .*?^};/ms.exec(guide)}; return once;`)();
  const runOnce = (core: AnyCore) =>
    simulate({ masters: 1, agents: 1, seed: 1, shrinkFor: 0, logDir }, async (cluster) => {
      const framework = await startFramework(core, cluster.connection());
      await cluster.until(framework.isLeader);
      await framework.put("/hello", { command: "sleep 1" });
      await cluster.run("20 s");
      expect(cluster.tasks()).toMatchObject([{ name: "hello", framework: "once", state: "TASK_FINISHED" }]);
    });
  const logDir = mkdtempSync(join(tmpdir(), "tepui-custom-"));
  onTestFinished(() => rmSync(logDir, { recursive: true }));
  await runOnce(once);
  await expect(runOnce({ ...once, decide: () => expect.unreachable("a bug") })).rejects.toThrow("a bug");
  await expect(startFramework({ ...once, name: "jobs" }, { masters: [] })).rejects.toThrow("built-in");
});

const DATA = { ...SIZE, namedVolumes: [{ name: "data", containerPath: "data" }] };

/** Launches one task with a volume and a secret on every agent that gives it a slot. */
const writers: AnyCore = {
  name: "writers",
  kind: "writer",
  parse: (body) => body as never,
  uses: (spec) => spec as never,
  decide({ tasks }, { agents }) {
    const slots = agents.flatMap((agent) => agent.take(DATA) ?? []);
    const task = { command: "write", secrets: { TOKEN: "shop/token" } };
    return {
      launch: slots.map((slot, at) => ({ ...task, slot, index: tasks.length + at })),
      demand: { ...DATA, count: 1 },
    };
  },
};

async function startWriters(uses: object) {
  const started = await startTerm(writers);
  await started.subscribe();
  await started.workloads.put("/shop/db", uses);
  const disk = { name: "disk", type: "SCALAR", scalar: { value: 1024 } } as const;
  const offerOn = (agents: readonly string[], volumes: readonly object[] = []) =>
    started.term.handle({
      kind: "offers",
      offers: agents
        .map((id) => offerOf(id))
        .map((each) => ({ ...each, resources: [...(each.resources ?? []), disk] })),
      volumes: { volumes: volumes as never, unsupportedAgents: [] },
    });
  return { ...started, offerOn, agents: () => started.launched().map(({ agent_id }) => agent_id.value) };
}

test("tasks get secrets and volumes, and follow a volume before and after the masters list it", async () => {
  const { term, offerOn, launched, agents } = await startWriters({
    secrets: ["/shop/token"],
    volumes: ["data"],
  });
  expect([term.needsVolumes?.(), term.demand?.()[0]?.namedVolumes?.[0]?.name]).toEqual([true, "shop/data"]);
  await offerOn(["a1", "a2"]);
  await offerOn(["a3"]);
  expect(agents()).toEqual(["a1"]);
  expect(launched()[0]).toMatchObject({
    command: {
      environment: { variables: [{ name: "TOKEN", secret: { reference: { name: "secret:shop/token" } } }] },
    },
    container: { volumes: [{ source: { docker_volume: { name: "shop/data" } } }] },
  });
  await offerOn(["a4", "a5"], [{ name: "shop/data", agentId: "a5", hostname: "a5" }]);
  expect(agents()).toEqual(["a1", "a5"]);
});

test.each([
  [{ volumes: ["data"] }, 'the secret "shop/token"'],
  [{ secrets: ["shop/token"] }, 'the volume "data"'],
])("a workload that was authorized for %j launches nothing with %s", async (uses, name) => {
  const { workloads, offerOn, agents } = await startWriters(uses);
  await offerOn(["a1"]);
  expect([agents(), workloads.current()[0]?.error]).toEqual([[], expect.stringContaining(name)]);
});

test("agents with GPUs come last, keep CPUs for free GPUs, and are selected by their type", async () => {
  const seen: unknown[] = [];
  const decide = (_: unknown, { agents }: DecisionContext): Decision<unknown> => {
    const sizes = [{ cpus: 2 }, { cpus: 2, gpus: 1, gpuType: "h100" }, { cpus: 2, gpus: 1, gpuType: "t4" }];
    for (const agent of agents)
      seen.push(sizes.map((size) => agent.take({ ...size, mem: 32 }) !== undefined));
    return { demand: { ...SIZE, count: 1 } };
  };
  const { term, workloads, subscribe } = await startTerm({ ...gangs, decide } as AnyCore);
  await subscribe();
  await workloads.put("/train", TRAIN);
  const { resources = [], ...offer } = offerOf("gpu");
  const attributes = Object.entries({ "tepui.gpu-reserve": "3000,0,0,0", "gpu-type": "tesla-t4" }).map(
    ([name, value]) => ({ name, type: "TEXT", text: { value } }) as const,
  );
  const gpu = { name: "gpus", type: "SCALAR", scalar: { value: 1 } } as const;
  const first = { ...offer, id: { value: "first" }, attributes, resources: [...resources, gpu] };
  await term.handle({ kind: "offers", offers: [first, offerOf("plain")] });
  expect(seen.slice(0, 2)).toEqual([
    [true, false, false],
    [false, false, true],
  ]);
});

test("a launch that is refused at a limit is lost and not failed, and is not repeated at once", async () => {
  const eager: AnyCore = {
    ...gangs,
    decide({ tasks: [task] }, { agents }) {
      if (task?.phase === "starting") return {};
      const slot = agents[0]?.take(SIZE);
      return slot ? { launch: [{ index: 0, slot, command: "work" }] } : { demand: { ...SIZE, count: 1 } };
    },
  };
  const { term, workloads, launched, subscribe, offer } = await startTerm(eager);
  await subscribe();
  await workloads.put("/train", TRAIN);
  await offer();
  const task_id = { value: launched()[0]?.task_id.value ?? "" };
  const refusal = {
    state: "TASK_ERROR",
    reason: "REASON_CONTAINER_LIMITATION",
    message: "at the limit",
  } as const;
  await term.handle({ kind: "status", status: { task_id, ...refusal } });
  await offer();
  expect(workloads.current()[0]?.tasks).toMatchObject([
    { phase: "lost", cause: "namespace-limit", message: "at the limit" },
  ]);
  expect(launched()).toHaveLength(1);
});

test("a long-running task is in a restart group, and only its workload gets what is held for it", async () => {
  const core: AnyCore = {
    ...gangs,
    decide({ tasks }, { agents }) {
      const slot = tasks.length === 0 ? agents[0]?.take(SIZE) : undefined;
      if (slot !== undefined) return { launch: [{ index: 0, slot, command: "serve", longRunning: true }] };
      return tasks.length === 0 ? { demand: { ...SIZE, count: 1 } } : { kill: tasks, replacing: 1 };
    },
  };
  const { term, workloads, sent, launched, subscribe, run } = await startTerm(core);
  await subscribe();
  for (const path of ["/other", "/db"]) await workloads.put(path, TRAIN);
  await term.handle({ kind: "offers", offers: [{ ...offerOf("a1"), held_for: "/db" }] });
  expect(launched().map((task) => restartGroupOf({ ...task }))).toEqual(["/db"]);
  await run(launched()[0]?.task_id.value ?? "");
  expect(sent.find(({ kind }) => kind === "kill")).toHaveProperty("restart");
  expect(term.budgets?.().restarts).toEqual([{ group: "/db", role: "*", count: 1 }]);
});
