// Decides whether a restart hold may be larger than its task, for an update that needs more resources.
import { contains, type Resources, without } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { frameworkOf } from "../../lookups.ts";
import type { ClusterState } from "../../model.ts";
import type { RestartHold } from "../restarts/model.ts";
import { Claimant } from "../shares/claimant.ts";
import { Ledger } from "../shares/ledger.ts";
import { Occupancy } from "../shares/occupancy.ts";
import { runsServices } from "../shares/order.ts";
import { Shares, topOf } from "../shares/shares.ts";
import { ANY_TASK } from "../shares/waiting.ts";
import { Withheld } from "../shares/withheld.ts";

/**
 * The additional resources must be unused on the agent, within the role's limits, and not needed for guarantees. As in the
 * queue, only a service passes the holds of other teams.
 */
export function mayGrow(state: ClusterState, hold: RestartHold, growth: Resources, now: Millis): boolean {
  const { role, agentId, group: name } = hold;
  const [framework, ledger] = [frameworkOf(state, hold.frameworkId), new Ledger(state)];
  const others = [...state.preemption.holds.values()].filter((each) => topOf(each.role) !== topOf(role));
  const withheld = new Withheld(new Occupancy(state, now), runsServices(framework) ? [] : others);
  if (!contains(without(ledger.room(agentId), withheld.on(agentId)), growth)) return false;
  const preemptible = hold.taskIds.every((id) => ledger.budgetsOf(framework.id).isMetWithout(id));
  const demand = { ...ANY_TASK, name, role, preemptible, resources: growth };
  return new Claimant(new Shares(ledger), framework, demand, { withheld }).debts.length === 0;
}
