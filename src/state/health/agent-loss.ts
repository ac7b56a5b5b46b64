// Tells the loss of most agents from the failure of a few. In the first case, the leader is probably the one that is cut off.
import type { Agent, ClusterState } from "../model.ts";

type Disconnection = Extract<Agent["connection"], { readonly kind: "disconnected" }>;

export interface LostMajority {
  readonly lost: number;
  /** Without the agents that are marked unreachable. */
  readonly total: number;
}

/** @param hasLasted leaves out short disconnections, such as those of every failover */
export function lostMajority(
  { agents, absentAgents }: ClusterState,
  hasLasted: (disconnection: Disconnection) => boolean = () => true,
): LostMajority | undefined {
  if (2 * absentAgents.size <= agents.size) return undefined;
  let [lost, total] = [0, agents.size];
  for (const id of absentAgents.keys()) {
    const connection = agents.get(id)?.connection;
    if (connection?.kind !== "disconnected") total--;
    else if (hasLasted(connection)) lost++;
  }
  return 2 * lost > total ? { lost, total } : undefined;
}
