// Which nodes start for users' cordons, taints, labels, spread constraints, host ports and the cluster's minimum.
import { describe, expect, test } from "vitest";
import type { Pod } from "../../../../../src/frameworks/kubernetes/client/types.ts";
import { agentLabelsPatch, looksReady } from "../../../../../src/frameworks/kubernetes/core/node-objects.ts";
import type { ClusterSpec } from "../../../../../src/frameworks/kubernetes/model.ts";
import { Rig } from "./rig.ts";

const TERM = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: { app: "db" } } };
const TAINTED = { spec: { taints: [{ key: "gpu", value: "yes", effect: "NoSchedule" }] } };

async function started(spec: Partial<ClusterSpec> = {}): Promise<Rig> {
  const rig = new Rig({ a: 16, b: 8, c: 4 }, spec);
  await rig.run(6000);
  return rig;
}

/** One pod runs on `a`. */
async function withPod(): Promise<Rig> {
  const rig = await started();
  rig.createPod("first", "1");
  await rig.run(8000);
  return rig;
}

async function withStoppedNode(change: Parameters<Rig["patchNode"]>[1]): Promise<Rig> {
  const rig = await withPod();
  rig.patchNode("a", change);
  rig.deletePod("first");
  await rig.run(15_000);
  expect([rig.agentsOf("node"), [...rig.nodes.values()].map(looksReady)]).toEqual([[], [false]]);
  rig.failOver();
  return rig;
}

const nodeOf = (rig: Rig, pod: string) => rig.pods.get(pod)?.spec.nodeName;
const demandOf = (rig: Rig) => rig.core.demand().filter(({ count }) => count !== 0);

function daemonOn(name: string, tolerations: Pod["spec"]["tolerations"] = []): Partial<Pod["spec"]> {
  const nodeSelectorTerms = [{ matchFields: [{ key: "metadata.name", operator: "In", values: [name] }] }];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  return { tolerations, affinity: { nodeAffinity } };
}

describe("a Node that a user has changed", () => {
  test("lets another node start at once when it is drained", async () => {
    const rig = await withPod();
    rig.patchNode("a", { spec: { unschedulable: true } });
    rig.deletePod("first");
    await rig.run(2000);
    rig.createPod("second", "1");
    await rig.run(2500);
    expect(nodeOf(rig, "second")).toBe("b");
  });

  test("keeps its cordon while it is stopped, also in the demand", async () => {
    const rig = await withStoppedNode({ spec: { unschedulable: true } });
    rig.createPod("large", "10");
    await rig.run(5000);
    expect(demandOf(rig)).toMatchObject([{ name: "default/large", excludedAgentIds: ["a"] }]);
    rig.patchNode("a", { spec: {} });
    await rig.run(4000);
    expect(nodeOf(rig, "large")).toBe("a");
  });

  test("starts again for a pod that selects its label and tolerates its taint, and for no other", async () => {
    const rig = await withStoppedNode({ labels: { disk: "ssd" }, ...TAINTED });
    const nodeSelector = { disk: "ssd" };
    rig.createPod("intolerant", "1", { nodeSelector, tolerations: [{ key: "gpu", value: "no" }] });
    await rig.run(5000);
    expect(rig.agentsOf("node")).toEqual([]);
    rig.createPod("tolerant", "1", { nodeSelector, tolerations: [{ key: "gpu", operator: "Exists" }] });
    await rig.run(3000);
    expect([nodeOf(rig, "tolerant"), rig.agentsOf("node")]).toEqual(["a", ["a"]]);
  });

  test("leaves no pod of a DaemonSet pending", async () => {
    const rig = await withStoppedNode({ labels: { disk: "ssd" } });
    rig.createPod("agent", "100m", daemonOn("a"), "DaemonSet");
    await rig.run(3000);
    expect([rig.pods.size, rig.agentsOf("node")]).toEqual([0, []]);
    rig.createPod("exporter", "100m", daemonOn("a", [{ operator: "Exists" }]), "DaemonSet");
    await rig.run(30_000);
    expect(nodeOf(rig, "exporter")).toBe("a");
  });

  test("gets its agent's new labels, except where the user has set one", () => {
    const annotations = { "tepui.io/agent-labels": JSON.stringify({ id: "1", rack: "r1", zone: "x" }) };
    const labels = { id: "1", rack: "r1", zone: "mine", disk: "ssd" };
    const metadata = { name: "a", uid: "", resourceVersion: "", annotations, labels };
    expect(agentLabelsPatch({ metadata }, { id: "2", zone: "y" })).toEqual({
      labels: { id: "2", rack: null },
      annotations: { "tepui.io/agent-labels": '{"id":"2","zone":"y"}' },
    });
  });
});

describe("a pod's preferences", () => {
  const preferred = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, podAffinityTerm: TERM }],
  };
  const cases = [
    ["a spread constraint", { topologySpreadConstraints: [TERM] }],
    ["a preferred anti-affinity", { affinity: { podAntiAffinity: preferred } }],
  ] as const;

  /** Like kube-scheduler, it takes a Node with the fewest of the pods. */
  function spreading(rig: Rig): void {
    const countOn = (node: string) =>
      [...rig.pods.values()].filter(({ spec }) => spec.nodeName === node).length;
    rig.isFeasible = (_, node) => [...rig.nodes.keys()].every((other) => countOn(node) <= countOn(other));
  }

  test.each(cases)("start a node for each replica that comes in turn with %s", async (_, spec) => {
    const rig = await started();
    spreading(rig);
    for (const name of ["db-0", "db-1", "db-2", "db-3"]) {
      rig.createPod(name, "100m", spec);
      await rig.run(4000);
    }
    expect([...rig.pods.keys()].map((name) => nodeOf(rig, name))).toEqual(["a", "b", "c", "a"]);
  });

  test.each(cases)("start as many nodes as a burst needs with %s", async (_, spec) => {
    const rig = await started();
    for (const name of ["db-0", "db-1"]) rig.createPod(name, "100m", spec);
    await rig.run(800);
    expect(rig.agentsOf("node")).toEqual(["a", "b"]);
    await rig.run(8000);
    expect([rig.status.pods.running, rig.agentsOf("node")]).toEqual([2, ["a", "b"]]);
  });

  test("do not hold it back for agents whose nodes fail", async () => {
    const rig = await started();
    rig.failureOf = (_, agent) => (agent === "a" ? undefined : "kubelet is not on the PATH");
    for (const name of ["db-0", "db-1", "db-2"]) rig.createPod(name, "100m", cases[1][1]);
    await rig.run(10_000);
    expect(rig.status.pods).toEqual({ running: 3, waiting: 0 });
  });

  test("start the node that it prefers", async () => {
    const rig = await withPod();
    const preference = { matchExpressions: [{ key: TERM.topologyKey, operator: "In", values: ["c"] }] };
    const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 5, preference }] };
    rig.createPod("web", "100m", { affinity: { nodeAffinity } });
    await rig.run(1000);
    expect([nodeOf(rig, "web"), rig.agentsOf("node")]).toEqual([undefined, ["a", "c"]]);
  });
});

describe("the minimum of nodes", () => {
  test("runs without pods, survives a failure, and can be lowered", async () => {
    const rig = await started({ minNodes: 2 });
    await rig.run(30_000);
    expect([rig.agentsOf("node"), rig.count("kill")]).toEqual([["a", "b"], 0]);
    rig.failTasks("b");
    await rig.run(5000);
    expect(rig.agentsOf("node")).toHaveLength(2);
    rig.update({ minNodes: 1 });
    await rig.run(15_000);
    expect(rig.agentsOf("node")).toHaveLength(1);
  });

  test("is stated as demand if agents are missing, and is upgraded one node at a time", async () => {
    const rig = await started({ minNodes: 4 });
    expect(demandOf(rig)).toMatchObject([{ name: "kubernetes-dev nodes", count: 1 }]);
    rig.update({ generation: 2 });
    await rig.run(200_000, () =>
      expect(rig.status.nodes.filter(({ state }) => state === "ready").length).toBeGreaterThanOrEqual(2),
    );
    expect(rig.status).toMatchObject({ isUpToDate: true, nodes: { length: 3 } });
  });
});

describe("a host port", () => {
  const withPort = (hostPort: number, protocol = "TCP") => ({
    containers: [{ name: "main", ports: [{ containerPort: 1, hostPort, protocol }] }],
  });

  test("that no agent offers is usable once the cluster has claimed it", async () => {
    const rig = await withPod();
    rig.createPod("exporter", "", withPort(9100));
    await rig.run(3000);
    expect(nodeOf(rig, "exporter")).toBeUndefined();
    rig.ownedPorts.add(9100);
    await rig.run(7000);
    expect(nodeOf(rig, "exporter")).toBe("a");
  });

  test("is shared by pods of different protocols only", async () => {
    const rig = await withPod();
    for (const [at, protocol] of ["TCP", "UDP", "TCP"].entries()) {
      rig.createPod(`dns-${at}`, "", withPort(31_053, protocol));
      await rig.run(4000);
    }
    expect([0, 1, 2].map((at) => nodeOf(rig, `dns-${at}`))).toEqual(["a", "a", "b"]);
  });
});

test("only the task of a pod that selects nodes declares constraints", async () => {
  const rig = await withPod();
  rig.createPod("pinned", "1", { nodeSelector: { "kubernetes.io/hostname": "a" } });
  await rig.run(4000);
  const labelsOf = (name: string) =>
    rig.cluster
      .alive()
      .find(({ info }) => info.name === `default/${name}`)
      ?.info.labels?.labels?.filter(({ key }) => key === "TEPUI_PLACEMENT");
  expect(labelsOf("first")).toEqual([]);
  expect(labelsOf("pinned")).toMatchObject([{ value: expect.stringContaining('"agent":"hostname"') }]);
});
