// Selects the agent on which a framework's tasks could start after it has stopped the tasks that they replace.
import type { AgentId, Millis } from "../../kernel/ids.ts";
import { findMaintenance } from "../machines.ts";
import type { Agent, ClusterState, Task } from "../model.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import { Fit } from "./fit.ts";
import { listRefusals, quotaMessage, quotaRemedy, type Refusals, refusalMessage } from "./refusals.ts";
import type { Launch } from "./tasks.ts";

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
  wall: Millis,
  replacement: Replacement,
  refusals: Refusals,
): (Launch & { readonly target: Agent }) | string {
  const { tasks, replaced, agentId, excludedAgentIds } = replacement;
  const fit = new Fit(state, wall, replacement);
  const overQuota = fit.checkQuota();
  if (overQuota !== null) return `${quotaMessage(overQuota)}; ${quotaRemedy(overQuota)}`;
  const error = findMovingVolume(state, replaced);
  if (error !== null) return error;
  const own = new Set(replaced.map((task) => task.agentId));
  const agents = (agentId === null ? [...state.agents.keys()] : [agentId]).flatMap((id) =>
    refusals.has(id) || excludedAgentIds.has(id) ? [] : (state.agents.get(id) ?? []),
  );
  const target = fit.findTarget(
    fit.rank(agents, ({ id }) => ({ isPreferred: own.has(id) })),
    (agent) => refusalMessage(agent, fit.checkRoom(agent)),
  );
  if (typeof target === "object") return { target, tasks, replaced };
  // A move is not growth. It could otherwise wait for ever, because its framework states no demand before the stop.
  const reclaimable = isLeaving(state, replaced) ? fit.findReclaimable(agents) : undefined;
  if (reclaimable !== undefined) return { target: reclaimable, tasks, replaced };
  return listRefusals(refusals, target) ?? "The cluster has no agent for the tasks";
}

function isLeaving(state: ClusterState, replaced: readonly Task[]): boolean {
  return replaced.some(({ agentId }) => {
    const agent = state.agents.get(agentId);
    return (
      agent !== undefined &&
      (agent.deactivation !== undefined || findMaintenance(state, agent.spec) !== undefined)
    );
  });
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
