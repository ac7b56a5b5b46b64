// What the masters derive from a framework's declarations, and from the entries of earlier releases that have none.

import { randomBytes } from "node:crypto";
import { describe, expect, test } from "vitest";
import { ALLOW_ALL_GATE } from "../../../src/api/auth/gate.ts";
import { whyReply } from "../../../src/api/endpoints/tepui/why.ts";
import { pinnedDigests } from "../../../src/api/images/usage.ts";
import { encodedTaskInfo } from "../../../src/contract/codec/encoded.ts";
import type { TaskInfo } from "../../../src/contract/types.ts";
import { findSubjects, why } from "../../../src/explain/cluster/why.ts";
import { containerEntries } from "../../../src/frameworks/docker/core/store-entries.ts";
import { declarationOf } from "../../../src/frameworks/jobs/core/store-entries.ts";
import { workloadLabel } from "../../../src/frameworks/sdk/index.ts";
import type { StateEntry } from "../../../src/frameworks/services/core/state/entries.ts";
import { encodeEntry } from "../../../src/frameworks/services/store/codec.ts";
import { HealthFeed } from "../../../src/host/dns/health-feed.ts";
import { readWorkloadLabel } from "../../../src/kernel/declarations/workload.ts";
import { asId, asMillis } from "../../../src/kernel/ids.ts";
import { workloadOf } from "../../../src/state/declarations/workloads.ts";
import { FORMAT_VERSION } from "../../../src/state/format.ts";
import { visibleState } from "../../../src/state/read-filter.ts";
import type { StoreValue } from "../../../src/state/stores.ts";
import { withoutDeclaration } from "../../../src/state/stores.ts";
import { app, instance, VERSION } from "../frameworks/services/placement/samples.ts";
import { Cluster, taskSpec } from "./support/cluster.ts";
import { createNamespace } from "./support/namespaces.ts";

const DECLARATIONS_FORMAT = 11;
/** Their stores get entries without declarations, as a log of an older format has them. */
const UNDECLARED = new WeakSet<Cluster>();

function clusterOf(format = FORMAT_VERSION): Cluster {
  const cluster = new Cluster();
  cluster.do({ kind: "raise-format", format: FORMAT_VERSION });
  if (format < DECLARATIONS_FORMAT) UNDECLARED.add(cluster);
  for (const name of ["shop", "workshop"]) cluster.do(createNamespace(name));
  return cluster;
}

function put(cluster: Cluster, name: string, ...values: readonly StoreValue[]): void {
  const entries = UNDECLARED.has(cluster) ? values.map(withoutDeclaration) : values;
  cluster.do({ kind: "change-store", store: { owner: "", name }, expect: [], put: entries, deleted: [] });
}

function stored(entry: StateEntry): StoreValue {
  const [key, value = ""] = encodeEntry(entry);
  return typeof value === "string" ? { key, value } : { key, ...value };
}

function infoOf(labels: NonNullable<TaskInfo["labels"]>["labels"], more: Partial<TaskInfo> = {}): TaskInfo {
  return {
    name: "t",
    task_id: { value: "t" },
    agent_id: { value: "a" },
    ...more,
    labels: { labels: labels ?? [] },
  };
}

function launch(cluster: Cluster, role: string, path: string) {
  const agentId = cluster.agent();
  const frameworkId = cluster.subscribe({ name: "gang", roles: [asId(role)] });
  const wire = encodedTaskInfo(infoOf([workloadLabel({ kind: "gang", path })]));
  const effects = cluster.accept([cluster.offer()], [taskSpec("t", agentId, { wire })]);
  const framework = cluster.state.frameworks.get(frameworkId);
  return { frameworkId, framework, task: framework?.tasks.get(asId("t")), effects: JSON.stringify(effects) };
}

describe("a task's workload", () => {
  test("is the last label of that name, in an encoded or decoded TaskInfo, and no other field", () => {
    const [first, last] = [
      { kind: "a", path: "/x" },
      { kind: "gang", path: `/shop/${"y".repeat(200)}` },
    ];
    const data = Buffer.from(encodedTaskInfo(infoOf([workloadLabel(first)])), "latin1");
    const info = infoOf([workloadLabel(first), workloadLabel(last), { key: "k", value: "TEPUI_WORKLOAD" }], {
      data,
    });
    expect([encodedTaskInfo(info), { ...info }].map(readWorkloadLabel)).toEqual([last, last]);
    expect(readWorkloadLabel(encodedTaskInfo(infoOf([], { data })))).toBeUndefined();
  });

  test.each([
    ["*", "/shop/train", "belongs to the namespace 'shop'"],
    ["workshop", "/shop/train", "must start with /workshop/"],
    ["shop", "/train", "must start with /shop/"],
    ["shop", "shop/train", "must be KIND:/PATH"],
  ])("is rejected in the role %s with the path %s", (role, path, message) => {
    const { task, effects } = launch(clusterOf(), role, path);
    expect(task).toBeUndefined();
    expect(effects).toContain("TASK_ERROR");
    expect(effects).toContain(message);
  });

  test("is ignored once its path is in a namespace that the task's role is not in", () => {
    const cluster = clusterOf();
    const { framework, task } = launch(cluster, "*", "/bank/train");
    const read = () => framework && task && workloadOf(cluster.state, framework, task);
    expect(read()).toEqual({ kind: "gang", path: "/bank/train" });
    cluster.do(createNamespace("bank"));
    expect(read()).toBeUndefined();
  });

  test.each([
    [10, undefined],
    [FORMAT_VERSION, "pending"],
  ])("is a subject of why in format %i, which reports the readiness %s", (format, readiness) => {
    const cluster = clusterOf(format);
    put(cluster, "gang", { key: "k", value: "", declares: { pendingTasks: ["t"] } });
    const { frameworkId } = launch(cluster, "shop/batch", "/shop/train");
    cluster.status(frameworkId, "t", "TASK_RUNNING");
    const tasks = findSubjects(cluster.state, "shop/train", () => false).map(
      (subject) => why(cluster.state, asMillis(cluster.now), subject)?.task,
    );
    expect(tasks).toMatchObject([{ id: "t", workload: { kind: "gang", path: "/shop/train" } }]);
    expect(tasks[0]?.readiness).toBe(readiness);
  });

  test("that has no task and no demand is still known to why", async () => {
    const cluster = clusterOf();
    put(cluster, "sweeps", { key: "k", value: "", declares: { paths: ["/big"] } });
    const context = {
      master: { confirmRead: async () => true, state: () => cluster.state },
      gate: ALLOW_ALL_GATE,
    };
    const request = { query: new URLSearchParams({ subject: "big" }), principal: null };
    const { body } = await whyReply(context as never, request as never, {} as never);
    expect(body).toContain("Framework 'sweeps' has the workload /big");
  });
});

const digest = (digit: string): string => `sha256:${digit.repeat(64)}`;
/** Makes a definition large enough to be stored compressed. */
const LARGE = { LARGE: randomBytes(60_000).toString("hex") };

describe.each([10, FORMAT_VERSION])("entries from format %i", (format) => {
  const specOf = (id: string, overrides: Parameters<typeof app>[0]) => {
    const value = app({ id, ...overrides });
    return { value, entry: stored({ kind: "spec", id, version: VERSION, value }) };
  };

  test("an instance of a compressed definition is pending until its first check", () => {
    const cluster = clusterOf(format);
    const spec = specOf("/web", { env: LARGE, healthChecks: [{ protocol: "HTTP" } as never] });
    expect(spec.entry.value).toMatch(/^\{"deflated":/);
    const pendingWith = (more: object) => {
      const tasks = { _app: { id: "t", hostPorts: [], ipAddresses: [], ...more } };
      const value = instance({ specId: "/web", specVersion: VERSION, condition: "Running", tasks });
      put(cluster, "marathon", spec.entry, stored({ kind: "instance", id: "i", value, spec: spec.value }));
      return [...new HealthFeed().fullSync(cluster.state)].filter((change) => change !== null);
    };
    expect(pendingWith({})).toMatchObject([{ pendingTasks: ["t"], unreadyTasks: [] }]);
    expect(pendingWith({ health: { isHealthy: false, consecutiveFailures: 1 } })).toMatchObject([
      { unreadyTasks: ["t"] },
    ]);
    expect(pendingWith({ health: { isHealthy: true, consecutiveFailures: 0 } })).toEqual([]);
    const entries = cluster.state.stores.all.get("/marathon")?.entries;
    expect(entries?.get("instance/i")?.declares !== undefined).toBe(format === FORMAT_VERSION);
  });

  test("a member sees the ids of the frameworks that run its services and jobs", () => {
    const cluster = clusterOf(format);
    const entry = { kind: "framework", value: "f1" } as const;
    put(cluster, "marathon", stored(entry as never));
    put(cluster, "jobs", { key: "framework", value: '"f1"', declares: declarationOf(entry) });
    for (const store of ["marathon", "jobs"])
      expect(keysVisibleIn(cluster, "shop", store)).toEqual(["framework"]);
  });

  test("a container is visible in its own namespace, whatever the order of its fields", () => {
    const cluster = clusterOf(format);
    const other = { namespace: "workshop", name: "decoy" };
    const container = {
      other,
      name: "db",
      id: "1",
      namespace: "shop",
      definition: { imageId: digest("1"), mounts: [] },
    };
    const [key = "", state, , declares] = containerEntries(undefined, container as never).at(-1) ?? [];
    put(cluster, "docker", { key, value: JSON.stringify(state), ...(declares && { declares }) });
    expect([keysVisibleIn(cluster, "shop", "docker"), keysVisibleIn(cluster, "workshop", "docker")]).toEqual([
      [key],
      undefined,
    ]);
  });

  test("an image is pinned by the definitions that run it, and not by text that mentions it", () => {
    const cluster = clusterOf(format);
    const running = (digit: string) =>
      ({ container: { type: "DOCKER", docker: { image: `web@${digest(digit)}` } } }) as const;
    const specs = [
      specOf("/shop/large", { ...running("1"), env: LARGE }),
      specOf("/shop/web", { env: { NOTE: digest("2") } }),
      specOf("/workshop/web", running("3")),
      specOf("/web", running("4")),
    ];
    put(cluster, "marathon", ...specs.map(({ entry }) => entry));
    const job = {
      kind: "job",
      id: "shop.report",
      value: { run: { volumes: [], artifacts: [], docker: { image: `r@${digest("5")}` } } },
    };
    put(cluster, "jobs", {
      key: "job/shop.report",
      value: JSON.stringify(job.value),
      declares: declarationOf(job as never),
    });
    expect([...pinnedDigests(cluster.state, "namespace:shop")]).toEqual([digest("1"), digest("5")]);
    expect([...pinnedDigests(cluster.state, "")]).toEqual([digest("4")]);
  });
});

function keysVisibleIn({ state }: Cluster, namespace: string, store: string): readonly string[] | undefined {
  const principal = { name: "kim", role: "member", memberships: [{ namespace, role: "viewer" }] } as const;
  const entries = visibleState(state, null, principal).stores.all.get(`/${store}`)?.entries;
  return entries && [...entries.keys()];
}

test("any framework's entry belongs to its paths and pins its images there", () => {
  const cluster = clusterOf();
  const declares = { paths: ["/shop/train"], images: [digest("1")] };
  put(cluster, "gang", { key: "owned", value: "", declares }, { key: "private", value: digest("2") });
  expect(keysVisibleIn(cluster, "shop", "gang")).toEqual(["owned"]);
  expect(keysVisibleIn(cluster, "workshop", "gang")).toBeUndefined();
  const pinned = (owner: string) => [...pinnedDigests(cluster.state, owner)];
  expect(["namespace:shop", "namespace:workshop", ""].map(pinned)).toEqual([[digest("1")], [], []]);
  put(cluster, "gang", { key: "owned", value: "" });
  expect(pinned("namespace:shop")).toEqual([]);
});
