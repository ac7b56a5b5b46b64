// What an agent keeps for its free GPUs: in offers, in preemption and in explanations.
import { expect, test } from "vitest";
import { pendingReason } from "../../../src/explain/cluster/pending-reason.ts";
import { why, whyJson } from "../../../src/explain/cluster/why.ts";
import { asMillis, type FrameworkId } from "../../../src/kernel/ids.ts";
import { gpuReserveOf } from "../../../src/placement/gpu-reserve.ts";
import type { Effect } from "../../../src/state/effects.ts";
import { frameworkEvents, scalars } from "./support/cluster.ts";
import { createNamespace } from "./support/namespaces.ts";
import { demand, PreemptingCluster } from "./support/preempting-cluster.ts";

function setUp(resources: Readonly<Record<string, number>> = { cpus: 4, gpus: 2 }) {
  const cluster = new PreemptingCluster({ filterGpuResources: false });
  const agentId = cluster.agent(scalars(resources));
  const lab = cluster.team("lab");
  /** The CPUs that a task without GPUs must leave of the next offer of the agent. */
  function kept(frameworkId: FrameworkId = lab): number | undefined {
    cluster.do({ kind: "revive", frameworkId, roles: [] });
    const effects = cluster.do({ kind: "allocate" });
    cluster.do({ kind: "suppress", frameworkId, roles: [] });
    for (const { id } of cluster.offersOf(frameworkId)) cluster.decline(frameworkId, [id], 0);
    return keptIn(effects);
  }
  function keptIn(effects: readonly Effect[]): number | undefined {
    const views = frameworkEvents(effects).flatMap((event) => (event.kind === "offers" ? event.offers : []));
    const view = views.find(({ offer }) => offer.agentId === agentId);
    const reserve = gpuReserveOf({ attributes: view?.networkAttributes });
    const gpus = view?.offer.resources.find(({ name }) => name === "gpus")?.value;
    const count = gpus?.kind === "scalar" ? gpus.millis / 1_000 : 0;
    return reserve && Math.max(0, count * reserve.perGpu.cpus + reserve.rest.cpus) / 1_000;
  }
  return { cluster, agentId, lab, kept, keptIn };
}

test("an agent keeps half of each free GPU's CPUs, up to a maximum", () => {
  const { cluster, agentId, lab, kept } = setUp();
  expect(kept()).toBe(2);
  cluster.run(lab, agentId, { train: 0 }, { resources: scalars({ cpus: 1, gpus: 1 }) });
  expect([kept(), setUp({ cpus: 64, gpus: 1 }).kept(), setUp({ cpus: 4 }).kept()]).toEqual([1, 4, undefined]);
});

test("an offer that a limit has cut counts the GPUs and CPUs outside it", () => {
  const { cluster, kept } = setUp();
  cluster.quota("lab", {}, { gpus: 0, cpus: 3.5 });
  expect(kept()).toBe(1.5);
  cluster.quota("lab", {}, { cpus: 2 });
  expect(kept()).toBe(0);
  cluster.quota("lab", {});
  for (const name of ["lab", "other"]) cluster.do(createNamespace(name, { policy: { max: { share: 80 } } }));
  expect(kept()).toBe(1.2);
});

test("a task may use the reserve only if it would otherwise fit on no agent", () => {
  const { cluster, agentId, lab, kept } = setUp();
  cluster.request(lab, { demands: [demand("lab", 3)] });
  expect([kept(), cluster.explain(lab)]).toEqual([0, { kind: "fits", agentId }]);
  const busy = cluster.cpuAgent(3);
  cluster.run(lab, busy, { long: 3 });
  cluster.request(lab, { demands: [demand("lab", 3)] });
  expect([kept(), cluster.explain(lab)?.kind]).toEqual([2, "not-entitled"]);
  cluster.request(lab, { demands: [demand("lab", 3, { excludedAgentIds: [busy] })] });
  expect(kept()).toBe(0);
});

test("a task with a time limit may use the reserve if the other agents' tasks may never end", () => {
  const { cluster, agentId, lab, kept } = setUp();
  const other = cluster.cpuAgent(4);
  const wide = () => cluster.request(lab, { demands: [demand("lab", 4, { timeLimitMs: 15_000 })] });
  wide();
  expect(cluster.explain(lab)).toEqual({ kind: "fits", agentId: other });
  cluster.run(lab, other, { service: 0.1 });
  wide();
  expect([kept(), cluster.explain(lab)]).toEqual([0, { kind: "fits", agentId }]);
});

test("a task that waits for the reserve says so, and a higher priority preempts instead of using it", () => {
  const { cluster, agentId, lab, keptIn } = setUp();
  cluster.run(lab, agentId, { a: 1, b: 1 });
  expect(cluster.victimsFor(lab, demand("lab", 1))).toEqual([]);
  const report = why(cluster.state, asMillis(cluster.now), { frameworkId: lab });
  expect(report && pendingReason(JSON.parse(whyJson(report)))).toMatch(
    /^the task would fit on \S+, which is keeping its remaining CPUs and memory for its free GPUs/,
  );
  expect(cluster.victimsFor(lab, demand("lab", 1, { priority: 1 }))).toEqual(["b"]);
  cluster.tick(2_000);
  expect(cluster.task(lab, "b").kill).not.toBeNull();
  cluster.stopKilled();
  expect(keptIn(cluster.tick())).toBe(0);
});

test("a gang may use the reserve only if it would otherwise never fit", () => {
  const heldFor = (count: number) => {
    const { cluster, lab } = setUp();
    cluster.request(lab, { demands: [demand("lab", 1, { id: "gang", count, gang: { colocateBy: null } })] });
    cluster.tick();
    return cluster.state.preemption.active.size;
  };
  expect([2, 3, 5].map(heldFor)).toEqual([2, 3, 0]);
});
