// Opens and closes agents' gates, and launches tasks on revocable resources.
import type { Resources } from "../../../../src/allocator/index.ts";
import type { Gate } from "../../../../src/kernel/agents/oversubscription.ts";
import type { AgentId } from "../../../../src/kernel/ids.ts";
import { REVOCABLE_META } from "../../../../src/placement/resources/revocable.ts";
import { type Cluster, scalars } from "./cluster.ts";

export function revocable(amounts: Readonly<Record<string, number>>): Resources {
  return scalars(amounts).map((each) => ({ ...each, meta: REVOCABLE_META }));
}

export function reportGate(cluster: Cluster, agentId: AgentId, gate: Gate, cpuMillis = 1_000) {
  return cluster.try({
    kind: "report-oversubscription",
    agentId,
    oversubscription: { cpuMillis, memoryMb: 128, gate },
  });
}

export function changeGate(cluster: Cluster, a: number, b: number): void {
  const agentId = [...cluster.state.agents.keys()][a % cluster.state.agents.size];
  if (agentId !== undefined)
    reportGate(cluster, agentId, b % 4 === 0 ? "memory" : "open", b % 5 === 0 ? 500 : 1_000);
}
