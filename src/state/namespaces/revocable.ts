// The limit revocable: the part of the agents' revocable CPUs and memory that a namespace may hold. Quotas do not count
// these resources. Agents with a closed gate count too, so that the limit does not change with the load.

import { limitMessage, revocablePercentOf } from "../../access/maxima.ts";
import type { ClusterState } from "../model.ts";
import { unfilteredState } from "../visibility/unfiltered.ts";
import { holdsRevocable, NOTHING_HELD } from "./held.ts";
import type { Held } from "./model.ts";

/**
 * Returns the refusal, or null. Unless its limit is 0, a namespace may run one revocable task of any size.
 * @param inCall what the launches of one call hold, including `needed`
 */
export function checkRevocable(state: ClusterState, name: string, inCall: Held, needed: Held): string | null {
  if (!holdsRevocable(needed)) return null;
  const maximum = revocablePercentOf(state.namespaces.get(name)?.policy.max);
  const before = state.held.get(name) ?? NOTHING_HELD;
  const [cpus, mem] = [
    before.revocableCpus + inCall.revocableCpus,
    before.revocableMem + inCall.revocableMem,
  ];
  const isOnlyTask = needed.tasks === 1 && cpus === needed.revocableCpus && mem === needed.revocableMem;
  if (maximum > 0 && (isOnlyTask || percentOf(state, cpus, mem) <= maximum)) return null;
  const remedy = maximum === 0 ? "Use regular resources" : "Wait for its revocable tasks to end";
  return limitMessage(name, "revocable", maximum, remedy);
}

/** In percent. */
export function revocableUsedBy(state: ClusterState, name: string): number {
  const held = state.held.get(name) ?? NOTHING_HELD;
  if (!holdsRevocable(held)) return 0;
  return Math.round(percentOf(unfilteredState(state), held.revocableCpus, held.revocableMem));
}

/** At most 100, so that a limit of 100 refuses nothing. The amounts are in thousandths. */
function percentOf({ agents }: ClusterState, cpus: number, mem: number): number {
  let [allCpus, allMem] = [0, 0];
  for (const { oversubscription, connection } of agents.values()) {
    if (oversubscription === undefined || connection.kind === "unreachable") continue;
    allCpus += oversubscription.cpuMillis;
    allMem += oversubscription.memoryMb * 1_000;
  }
  return Math.min(100, Math.max((100 * cpus) / (allCpus || 1), (100 * mem) / (allMem || 1)));
}
