import { describe, expect, test } from "vitest";
import type { ClusterSpec } from "../../../../../src/frameworks/kubernetes/model.ts";
import { between, pick, seededRandom } from "../../../../../src/kernel/random.ts";
import { Rig } from "./rig.ts";

/** A replica takes 0.5 CPUs, and a node 0.25. */
async function started(cpus: Record<string, number>, spec: Partial<ClusterSpec> = {}): Promise<Rig> {
  const rig = new Rig(cpus, spec);
  await rig.run(6000);
  return rig;
}

async function withPod(cpus: Record<string, number>): Promise<Rig> {
  const rig = await started(cpus);
  rig.createPod("first", "1");
  await rig.run(8000);
  return rig;
}

const nodeOf = (rig: Rig, pod: string) => rig.pods.get(pod)?.spec.nodeName;
const launchesOf = (rig: Rig, name: string) =>
  [...rig.cluster.tasks.values()].filter(({ info }) => info.name === name).length;
const on = (hostname: string) => ({ nodeSelector: { "kubernetes.io/hostname": hostname } });

function expectOneTaskPerPod(rig: Rig): void {
  const tasks = rig.cluster.alive().filter(({ id }) => id.startsWith("pod."));
  expect(tasks.map(({ info, agentId }) => `${info.name} ${agentId}`).sort()).toEqual(
    [...rig.pods.values()].map(({ metadata, spec }) => `default/${metadata.name} ${spec.nodeName}`).sort(),
  );
}

describe("the control plane", () => {
  test("is spread over the agents, and then needs no offers", async () => {
    const rig = await started({ a: 16, b: 2, c: 2 }, { replicas: 3 });
    expect(rig.agentsOf("control-plane")).toEqual(["a", "b", "c"]);
    expect(rig.status.isUpToDate).toBe(true);
    const calls = rig.cluster.calls.length;
    await rig.run(30_000);
    expect([rig.cluster.calls.length, rig.cluster.state.offers.size]).toEqual([calls, 0]);
  });

  test("shares an agent if there are too few", async () => {
    expect((await started({ a: 4, b: 4 }, { replicas: 3 })).agentsOf("control-plane")).toHaveLength(3);
  });

  test("reports a failure, backs off, and recovers", async () => {
    const rig = new Rig({ a: 4 });
    rig.failureOf = () => "kube-apiserver is not on the PATH";
    await rig.run(60_000);
    expect(rig.status.failures).toMatchObject([
      { hostname: "a", message: "kube-apiserver is not on the PATH" },
    ]);
    expect(rig.cluster.tasks.size).toBeLessThanOrEqual(7);
    rig.failureOf = () => undefined;
    await rig.run(70_000);
    expect(rig.status).toMatchObject({ failures: [], isUpToDate: true });
  });

  test("replaces an unreachable replica, and keeps one when it returns", async () => {
    const rig = await started({ a: 8, b: 4 });
    rig.cluster.disconnectAgent("a");
    await rig.run(3000);
    expect(rig.agentsOf("control-plane")).toEqual(["a", "b"]);
    rig.cluster.reconnectAgent("a");
    await rig.run(3000);
    expect(rig.agentsOf("control-plane")).toHaveLength(1);
  });

  test.each<Record<string, number>>([{ a: 8 }, { a: 8, b: 4 }])(
    "gives up an unreachable replica only for a healthy one: %j",
    async (agents) => {
      const rig = await started(agents);
      const ids = () => rig.status.replicas.map(({ executorId }) => executorId);
      const [first] = ids();
      rig.cluster.disconnectAgent("a");
      await rig.run(90_000);
      rig.cluster.reconnectAgent("a");
      await rig.run(3000);
      expect(ids().map((id) => id === first)).toEqual([!("b" in agents)]);
    },
  );

  test("is upgraded without losing a ready replica, before the nodes, which go one at a time", async () => {
    const rig = await started({ a: 4, b: 4, c: 4 }, { replicas: 3 });
    for (const name of ["x", "y", "z"]) rig.createPod(name, "2");
    await rig.run(10_000);
    rig.update({ generation: 2 });
    let sinceOldReplica = 0;
    await rig.run(120_000, () => {
      const { replicas, nodes } = rig.status;
      if (replicas.some(({ generation }) => generation === 1)) sinceOldReplica = rig.clock.monotonicMs();
      // The old controller manager's lease has not expired yet.
      if (rig.clock.monotonicMs() < sinceOldReplica + 30_000)
        expect(nodes.filter(({ state }) => state === "ready")).toHaveLength(3);
      expect(replicas.filter(({ state }) => state === "ready").length).toBeGreaterThanOrEqual(3);
      const isUpgradingReplicas = replicas.some(
        ({ generation, state }) => generation === 1 && state === "ready",
      );
      expect(nodes.filter(({ state }) => state === "ready").length).toBeGreaterThanOrEqual(
        isUpgradingReplicas ? 3 : 2,
      );
    });
    expect(rig.status.isUpToDate).toBe(true);
    expect(rig.agentsOf("control-plane")).toEqual(["a", "b", "c"]);
    expectOneTaskPerPod(rig);
    expect(new Set(rig.cluster.killCauses())).toContain("update");
    expect(rig.core.skips()).toEqual([]);
  });

  test("is upgraded without evicting a second pod while the first waits for a slow node", async () => {
    const rig = await started({ a: 4, b: 4 });
    for (const name of ["x", "y"]) rig.createPod(name, "2");
    await rig.run(10_000);
    rig.executorStartMs = 45_000;
    rig.nodeNoticeMs = 2000;
    rig.update({ generation: 2 });
    await rig.run(240_000, () => {
      expect([...rig.pods.keys()].some((name) => nodeOf(rig, name) !== undefined)).toBe(true);
    });
    expect(rig.status.isUpToDate).toBe(true);
  });

  test.each([
    ["control-plane", "control-plane-failing"],
    ["node", "node-upgrade-failing"],
  ])("records that an upgrade stops at a failing %s", async (failing, reason) => {
    const rig = await started({ a: 4, b: 4 }, { minNodes: 2 });
    rig.failureOf = (kind) => (kind === failing ? "no such program" : undefined);
    rig.update({ generation: 2 });
    const reasons = new Set();
    await rig.run(240_000, () => reasons.add(rig.core.skips()[0]?.reason));
    expect(reasons).toEqual(new Set([undefined, reason]));
  });

  test("keeps the old replica and the nodes while an upgrade fails", async () => {
    const rig = await withPod({ a: 4 });
    rig.failureOf = () => "checksum mismatch";
    rig.update({ generation: 2 });
    await rig.run(60_000);
    expect(rig.count("kill")).toBe(0);
    expect(rig.status).toMatchObject({ isUpToDate: false, failures: [{ message: "checksum mismatch" }] });
  });
});

describe("nodes", () => {
  test("start in parallel for a burst, and no more than it needs", async () => {
    const rig = await started({ a: 5, b: 5, c: 5, d: 5, e: 5 });
    for (let i = 0; i < 10; i++) rig.createPod(`pod-${i}`, "1");
    await rig.run(800);
    expect(launchesOf(rig, "node")).toBe(3);
    await rig.run(15_000);
    expect(launchesOf(rig, "node")).toBe(3);
    expectOneTaskPerPod(rig);
  });

  test("start where a selector or a volume requires", async () => {
    const rig = await started({ a: 8, b: 2, c: 2 });
    rig.createPod("selector", "1", on("b"));
    await rig.run(3000);
    rig.volumeAgent = "c";
    rig.isFeasible = (_, node) => node === "c";
    rig.createPod("volume", "100m");
    await rig.run(3000);
    expect([nodeOf(rig, "selector"), nodeOf(rig, "volume"), launchesOf(rig, "node")]).toEqual(["b", "c", 2]);
  });

  test("start on another agent if one fails", async () => {
    const rig = await started({ a: 8, b: 2 });
    rig.failureOf = (_, agent) => (agent === "a" ? "kubelet is not on the PATH" : undefined);
    rig.createPod("web", "1");
    await rig.run(3000);
    expect(nodeOf(rig, "web")).toBe("b");
    expect(rig.status.failures).toEqual([]);
  });

  test("do not start for a pod that is too large, or a DaemonSet's", async () => {
    const rig = await started({ a: 4 });
    rig.createPod("large", "8");
    rig.createPod("daemon", "100m", {}, "DaemonSet");
    await rig.run(20_000);
    expect(launchesOf(rig, "node")).toBe(0);
  });

  test("are removed when only DaemonSets' pods are left", async () => {
    const rig = await withPod({ a: 4 });
    rig.createPod("daemon", "100m", {}, "DaemonSet");
    await rig.run(20_000);
    expect(nodeOf(rig, "daemon")).toBe("a");
    rig.deletePod("first");
    await rig.run(9000);
    expect(rig.agentsOf("node")).toEqual(["a"]);
    await rig.run(4000);
    expect([rig.agentsOf("node"), rig.nodes.size, rig.freeCpus("a")]).toEqual([[], 0, 3.5]);
  });

  test("lose their pods and their Node at once when the executor ends", async () => {
    const rig = await withPod({ a: 4 });
    rig.failTasks("a");
    await rig.run(200);
    expect([rig.pods.size, rig.nodes.size]).toEqual([0, 0]);
  });

  test("keep their pods for a while on an unreachable agent, and are shut down if it returns later", async () => {
    const rig = await withPod({ a: 4 });
    rig.cluster.deactivate("a");
    rig.cluster.disconnectAgent("a");
    await rig.run(55_000);
    expect(rig.pods.size).toBe(1);
    await rig.run(10_000);
    expect([rig.pods.size, rig.nodes.size]).toEqual([0, 0]);
    rig.cluster.reconnectAgent("a");
    await rig.run(200);
    expect([rig.cluster.alive().length, rig.agentsOf("control-plane")]).toEqual([1, ["a"]]);
  });

  test.each(["a drain", "maintenance"])("leave their agent for %s, as do replicas", async (cause) => {
    const rig = await withPod({ a: 8, b: 4 });
    if (cause === "a drain") rig.cluster.drain("a");
    else rig.cluster.scheduleMaintenance(["a"]);
    await rig.run(10_000, () => expect(rig.status.replicas.map(({ state }) => state)).toContain("ready"));
    expect([rig.agentsOf("control-plane"), rig.agentsOf("node"), nodeOf(rig, "first-next")]).toEqual([
      ["b"],
      ["b"],
      "b",
    ]);
    const { size } = rig.cluster.inverseOffers;
    expect([size > 0, rig.count("accept-inverse-offers")]).toEqual([cause === "maintenance", size]);
  });

  test("return after canceled maintenance, and a replica that had nowhere to go stays", async () => {
    const rig = await withPod({ a: 8 });
    const { replicas } = rig.status;
    for (const agents of [["a"], []]) {
      rig.cluster.scheduleMaintenance(agents);
      await rig.run(10_000);
    }
    expect(rig.status).toMatchObject({ replicas, isUpToDate: true, nodes: [{ state: "ready" }] });
  });
});

describe("pods", () => {
  test("share an ACCEPT while kube-scheduler works through its queue, but one alone does not wait", async () => {
    const rig = await started({ a: 16 });
    rig.createPod("first", "100m");
    await rig.run(10_000);
    const before = rig.count("accept");
    rig.filtersPerRound = 1;
    for (let i = 0; i < 40; i++) rig.createPod(`pod-${i}`, "100m");
    await rig.run(4000);
    expectOneTaskPerPod(rig);
    expect(rig.count("accept") - before).toBeLessThanOrEqual(5);
    rig.createPod("alone", "100m");
    await rig.run(450);
    expect(nodeOf(rig, "alone")).toBe("a");
  });

  test("are bound after one offer round, with a task of their name, size and priority", async () => {
    const rig = await withPod({ a: 4 });
    rig.createPod("web", "250m", { priority: 7 });
    await rig.run(300);
    expect(nodeOf(rig, "web")).toBe("a");
    expect(rig.cluster.alive().at(-1)?.info).toMatchObject({
      name: "default/web",
      resources: [{ scalar: { value: 0.25 } }, { scalar: { value: 128 } }],
      labels: { labels: expect.arrayContaining([{ key: "TEPUI_PRIORITY", value: "7" }]) },
      executor: rig.cluster.alive().find(({ info }) => info.name === "node")?.info.executor,
    });
  });

  test("are launched in batches, without a write to the store", async () => {
    const rig = await withPod({ a: 16 });
    const [accepts, writes] = [rig.count("accept"), rig.writes];
    for (let i = 0; i < 100; i++) rig.createPod(`pod-${i}`, "100m");
    await rig.run(1000);
    expectOneTaskPerPod(rig);
    expect(rig.count("accept") - accepts).toBeLessThanOrEqual(3);
    expect(rig.writes).toBe(writes);
  });

  test("wait as demand without holding offers, and are retried when an offer fits", async () => {
    const rig = await withPod({ a: 2 });
    rig.createPod("web", "1", { priority: 5 });
    await rig.run(1000);
    expect(rig.core.demand().filter(({ count }) => count !== 0)).toMatchObject([
      { name: "default/web", resources: { cpus: 1 }, priority: 5, preemptible: true },
    ]);
    const calls = rig.cluster.calls.length;
    await rig.run(60_000, () => expect(rig.core.state.offers.get("a")?.heldIds ?? []).toEqual([]));
    expect(rig.cluster.calls.length - calls).toBeLessThanOrEqual(13);
    expect(rig.count("retry-pod")).toBe(0);
    rig.cluster.reconfigure("a", { cpus: 3 });
    await rig.run(500);
    expect([nodeOf(rig, "web"), rig.count("retry-pod")]).toEqual(["a", 1]);
  });

  test("get freed resources in the order of their priority", async () => {
    const rig = await withPod({ a: 2 });
    rig.createPod("low", "1");
    rig.createPod("high", "1", { priority: 1 });
    await rig.run(3000);
    rig.deletePod("first");
    await rig.run(3000);
    expect([nodeOf(rig, "low"), nodeOf(rig, "high")]).toEqual([undefined, "a"]);
  });

  test("are launched again if an ACCEPT is lost", async () => {
    const rig = await withPod({ a: 4 });
    rig.losesAccepts = true;
    rig.createPod("web", "1");
    await rig.run(1000);
    rig.losesAccepts = false;
    await rig.run(12_000);
    expectOneTaskPerPod(rig);
  });

  test("do not leave a task behind if the executor misses their end", async () => {
    const rig = await withPod({ a: 4 });
    for (const pod of rig.pods.values()) rig.input({ kind: "pod-deleted", pod });
    rig.update({ nodeIdleTimeoutMs: 600_000 });
    await rig.run(22_000);
    expect(rig.agentsOf("default/first")).toEqual([]);
  });

  test.each([1, 2, 3, 4, 5])(
    "each end up with one task, whenever the framework fails over (seed %i)",
    async (seed) => {
      const random = seededRandom(seed);
      const rig = await started({ a: 6, b: 6, c: 6 }, { nodeIdleTimeoutMs: 600_000 });
      for (let i = 0; i < 30; i++) {
        rig.createPod(`pod-${i}`, pick(random, ["100m", "250m", "0.5"]));
        await rig.run(between(random, 0, 400), () => {
          for (const agent of rig.cluster.agents.keys())
            expect(rig.freeCpus(agent)).toBeGreaterThanOrEqual(0);
        });
        if (i % 3 === 0) rig.failOver();
      }
      await rig.run(30_000);
      expect([rig.pods.size, rig.agentsOf("control-plane").length]).toEqual([30, 1]);
      expectOneTaskPerPod(rig);
    },
  );
});
