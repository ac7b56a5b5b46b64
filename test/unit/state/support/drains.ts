// Drains that the leader runs, and the maintenance windows that start them.
import type { DrainChange } from "../../../../src/kernel/agents/drain-run.ts";
import type { AgentId } from "../../../../src/kernel/ids.ts";
import type { Cluster } from "./cluster.ts";

const ORDER = { config: { maxGraceNanos: null, markGone: false }, requester: { name: "kim" } };

export function requestDrain(cluster: Cluster, agentId: AgentId, window?: string) {
  return cluster.try({
    kind: "request-drain",
    agentId,
    order: ORDER,
    batchMs: 1_000,
    ...(window && { window }),
  });
}

function advanceDrain(cluster: Cluster, agentId: AgentId, change: DrainChange) {
  const id = cluster.state.agents.get(agentId)?.drainRun?.id ?? -1;
  return cluster.try({ kind: "advance-drain", agentId, id, change });
}

export function scheduleDrain(cluster: Cluster, hostname: string) {
  const unavailability = { start: 1n, duration: null };
  return cluster.try({
    kind: "set-maintenance-window",
    hosts: [hostname],
    unavailability,
    drain: { leadMs: 1 },
  });
}

/** Leaves the agent as it was, unless the drain reaches its last step. */
export function runDrain(cluster: Cluster, agentId: AgentId, step: "tasks" | "failed"): void {
  requestDrain(cluster, agentId);
  advanceDrain(cluster, agentId, { step: "volumes", unfinished: { count: 1, names: ["report"] } });
  advanceDrain(cluster, agentId, step === "tasks" ? { step } : { step, failure: ["no room"] });
}

export function failDrainOnce(cluster: Cluster): boolean {
  const agent = [...cluster.state.agents.values()].find(({ spec }) => spec.drains);
  if (agent === undefined) return false;
  const { windows } = cluster.state.maintenance;
  scheduleDrain(cluster, agent.spec.hostname);
  runDrain(cluster, agent.id, "failed");
  cluster.try({ kind: "update-maintenance-schedule", windows });
  return true;
}
