// Selects the agent on which a framework's tasks could start after it has stopped the tasks that they replace.
import type { AgentId } from "../../kernel/ids.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import { checkActive, Fit, type Launch } from "./fit.ts";
import { checkQuota } from "./quota.ts";
import { listRefusals, type Refusals } from "./refusals.ts";

export interface Replacement extends Launch {
  readonly replaced: readonly Task[];
  /** Null allows any agent. */
  readonly agentId: AgentId | null;
  readonly excludedAgentIds: ReadonlySet<string>;
}

/**
 * Tries the agents of the replaced tasks first. Returns a string if no agent is left.
 * @param refusals the agents that have failed their own check
 */
export function selectReplacementAgent(
  state: ClusterState,
  replacement: Replacement,
  refusals: Refusals,
): (Launch & { readonly target: Agent }) | string {
  const { tasks, replaced, agentId, excludedAgentIds } = replacement;
  const error = checkQuota(state, replacement) ?? findMovingVolume(state, replaced);
  if (error !== null) return error;
  const fit = new Fit(state, replacement);
  const ids =
    agentId === null ? [...replaced.map((task) => task.agentId), ...state.agents.keys()] : [agentId];
  let [lack, unsuitable]: (string | null)[] = [null, null];
  for (const id of new Set(ids)) {
    const target = state.agents.get(id);
    if (target === undefined || refusals.has(id) || excludedAgentIds.has(id)) continue;
    const mismatch = checkActive(state, target) ?? fit.placement.check(target);
    const reason = mismatch ?? fit.checkRoom(target);
    if (reason === null) return { target, tasks, replaced };
    if (mismatch === null) lack ??= reason;
    else unsuitable ??= mismatch;
  }
  return listRefusals(refusals, lack ?? unsuitable) ?? "The cluster has no agent for the tasks";
}

/** The move has checked its target for the old task, and not for the new one. */
function findMovingVolume(state: ClusterState, replaced: readonly Task[]): string | null {
  for (const { id, frameworkId, agentId } of replaced)
    for (const { move } of state.agents.get(agentId)?.volumes ?? []) {
      const users = (move && findNamedVolume(state, move)?.users) ?? [];
      if (users.some((user) => user.taskId === id && user.frameworkId === frameworkId))
        return `Volume "${move?.name}" is moving. Wait, or run \`tepui volume move ${move?.name} --cancel\``;
    }
  return null;
}
