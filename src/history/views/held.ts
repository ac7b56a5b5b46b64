// The resources that no task uses and that other work cannot get, because they are held for waiting work or for a restart.
import { type Resources, sum, withAncestors, without } from "../../allocator/index.ts";
import type { AgentId, RoleName } from "../../kernel/ids.ts";
import type { ClusterState } from "../../state/model.ts";
import { allHolds } from "../../state/requirements.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";

/** Like an agent's allocation, the amounts include the work of all namespaces. */
export function heldByAgent(state: ClusterState): ReadonlyMap<AgentId, Resources> {
  const whole = unfilteredState(state);
  const held = new Map<AgentId, Resources>();
  for (const [agentId, holds] of Map.groupBy(allHolds(whole, whole.time), (hold) => hold.agentId)) {
    const agent = agentId === null ? undefined : whole.allocator.agents.get(agentId);
    if (agentId === null || agent === undefined) continue;
    const wanted = sum(holds.map(({ resources, withheld = resources }) => withheld));
    // A hold also covers resources that tasks still use.
    const free = without(agent.total, agent.allocated);
    held.set(agentId, without(free, without(free, wanted)));
  }
  return held;
}

/** What counts against each role's quota. A role includes its child roles. */
export function heldByRole(state: ClusterState): ReadonlyMap<RoleName, Resources> {
  const held = new Map<RoleName, Resources>();
  for (const { role, resources } of allHolds(unfilteredState(state), state.time))
    for (const each of withAncestors(role)) held.set(each, sum([held.get(each) ?? [], resources]));
  return held;
}
