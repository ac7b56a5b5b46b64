// CPU accounting for the preemption checkers, in thousandths. Their world has flat roles, and only CPUs are scarce.
import { type Resources, scalarOf } from "../../../src/allocator/index.ts";
import { type AgentId, asId } from "../../../src/kernel/ids.ts";
import type { ClusterState, Task } from "../../../src/state/model.ts";

export function cpusOf(resources: Resources): number {
  return scalarOf(resources, "cpus");
}

export function totalCpus(holders: readonly { readonly resources: Resources }[]): number {
  return holders.reduce((sum, { resources }) => sum + cpusOf(resources), 0);
}

export function liveTasks({ frameworks }: ClusterState): readonly Task[] {
  return [...frameworks.values()]
    .flatMap(({ tasks }) => [...tasks.values()])
    .filter((task) => task.holdsResources);
}

export function capacityOf({ allocator }: ClusterState, agentId: AgentId): number {
  return cpusOf(allocator.agents.get(agentId)?.total ?? []);
}

export function guaranteeOf({ allocator }: ClusterState, role: string): number {
  return allocator.roles.get(asId(role))?.quota?.guarantees.get("cpus") ?? 0;
}
