// CPU accounting for the preemption checkers, in thousandths.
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

export function isWithin(role: string, ancestor: string): boolean {
  return role === ancestor || role.startsWith(`${ancestor}/`);
}

/** The role's ancestors from the top, and the role. */
export function lineageOf(role: string): readonly string[] {
  return role.split("/").map((_, at, parts) => parts.slice(0, at + 1).join("/"));
}
