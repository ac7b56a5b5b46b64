// Decides whether a restart hold may be larger than its task, for an update that needs more resources or another agent.
import { add, contains, type Resources, without } from "../../../allocator/index.ts";
import type { AgentId, Millis } from "../../../kernel/ids.ts";
import { frameworkOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import { growthOf } from "../restarts/kept.ts";
import type { RestartHold } from "../restarts/model.ts";
import { Claimant } from "../shares/claimant.ts";
import { Ledger } from "../shares/ledger.ts";
import { Occupancy } from "../shares/occupancy.ts";
import { Shares, topOf } from "../shares/shares.ts";
import { runsServices } from "../shares/task-index.ts";
import { ANY_TASK } from "../shares/waiting.ts";
import { Withheld } from "../shares/withheld.ts";

/** Returns the hold with what the replacement needs on the agent, or the same hold if it may not have that. */
export function growHold(
  state: ClusterState,
  hold: RestartHold,
  needed: Resources,
  agentId: AgentId,
  now: Millis,
): RestartHold {
  if (hold.target !== undefined) return hold;
  const growth = growthOf(hold, needed);
  const moves = agentId !== hold.agentId && hold.volumeId === null && state.allocator.agents.has(agentId);
  const added = moves ? { agentId, resources: needed } : { agentId: hold.agentId, resources: growth };
  if (added.resources.length === 0 || !mayGrow(state, hold, added, growth, now)) return hold;
  return moves ? { ...hold, target: added } : { ...hold, resources: add(hold.resources, growth) };
}

/**
 * The additional resources must be unused on the agent, within the role's limits, and not needed for guarantees. As in the
 * queue, only a service passes the holds of other teams.
 * @param growth the part of the additional resources that counts against the quota
 */
function mayGrow(
  state: ClusterState,
  hold: RestartHold,
  { agentId, resources }: NonNullable<RestartHold["target"]>,
  growth: Resources,
  now: Millis,
): boolean {
  const { role, group: name } = hold;
  const [framework, ledger] = [frameworkOf(state, hold.frameworkId), new Ledger(state)];
  const others = [...state.preemption.holds.values()].filter((each) => topOf(each.role) !== topOf(role));
  const withheld = new Withheld(new Occupancy(state, now), runsServices(framework) ? [] : others);
  if (!contains(without(ledger.room(agentId), withheld.on(agentId)), resources)) return false;
  const preemptible = hold.taskIds.every((id) => ledger.budgetsOf(framework.id).isMetWithout(id));
  const demand = { ...ANY_TASK, name, role, preemptible, resources: growth };
  return new Claimant(new Shares(ledger), framework, demand, { withheld }).debts.length === 0;
}
