// Agents that cannot launch tasks. Only their dynamic reservations are offered: a task that has one can run nowhere
// else, and a framework needs the offer to destroy the volume that fills the disk.
import { type AgentId, asId } from "../../kernel/ids.ts";
import type { ClusterState } from "../model.ts";
import { conditionKey } from "./conditions.ts";
import type { RecordedCondition } from "./types.ts";

type Conditions = Pick<ClusterState, "conditions">;

export function launchConditionOf({ conditions }: Conditions, id: string): RecordedCondition | undefined {
  if (conditions.size === 0) return undefined;
  return conditions.get(conditionKey({ subject: "agent", id, type: "cannot-launch" }));
}

/** A phrase that follows the agent's name, such as "cannot launch tasks: its disk is full". Null if it can. */
export function launchProblemOf(state: Conditions, id: string): string | null {
  const condition = launchConditionOf(state, id);
  return condition === undefined ? null : `cannot launch tasks: ${condition.reason}`;
}

/** None if no other agent is active: a launch on a full disk may still succeed with the agent's reserve. */
export function agentsToAvoid({ conditions, agents }: ClusterState): ReadonlySet<AgentId> {
  const found = [...conditions.values()].filter(({ type }) => type === "cannot-launch");
  const ids = new Set(found.map(({ id }) => asId<AgentId>(id)));
  for (const { id, connection, deactivation } of agents.values())
    if (connection.kind === "connected" && deactivation === undefined && !ids.has(id)) return ids;
  return new Set();
}
