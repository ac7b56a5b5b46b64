// Finds the agents that an allocation cycle must visit. In a full cluster, most agents have some free resources, but less than
// the minimum that each role with waiting work has asked for.
import { type MinAllocatable, type Resources, scalarOf, sum, without } from "../../../allocator/index.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import type { ClusterState } from "../../model.ts";
import { unusedOn } from "../grants/offers.ts";
import { OFFERABLE_AGENTS_MAX } from "../limits.ts";
import type { AgentIndex } from "../shares/agent-index.ts";
import { holdsOf } from "../shares/lending.ts";

type Minimum = MinAllocatable[number];

/** Other names may count the items of ranges or sets. Ignoring them only adds agents. */
const NAMES = ["cpus", "mem", "gpus", "disk"];

/**
 * Returns undefined if the cycle must visit all agents.
 * @param index lists the agents by their free and offered resources, because an offer may end without an event that names its agent
 */
export function offerableAgents(state: ClusterState, index: AgentIndex): readonly AgentId[] | undefined {
  const minimums = state.policy.optimisticAfterMs === null ? wantedMinimums(state) : undefined;
  if (minimums === undefined) return undefined;
  const granted = Map.groupBy(holdsOf(state, state.time), ({ agentId }) => agentId);
  const found = new Set<AgentId>();
  index.renew();
  for (const [size, minimum] of minimums) {
    const hasRoom = (agentId: AgentId) => meets(unusedOn(state, agentId), minimum);
    for (const [agentId, { free }] of index.find(state.allocator.agents, size, hasRoom)) {
      const held = sum(granted.get(agentId)?.map(({ resources }) => resources) ?? []);
      if (meets(without(free, held), minimum)) found.add(agentId);
      if (found.size > OFFERABLE_AGENTS_MAX) return undefined;
    }
  }
  return [...found];
}

/** By size. Undefined if no role wants offers, or one has no minimum. */
function wantedMinimums({ allocator, frameworks }: ClusterState): ReadonlyMap<string, Minimum> | undefined {
  const wanted = new Map<string, Minimum>();
  let clients = 0;
  for (const { id, spec } of frameworks.values())
    for (const { role, minimum } of spec.minimums ?? []) {
      const number = allocator.frameworks.get(id)?.clients.get(role);
      if (number === undefined || allocator.clients.get(number)?.live !== true || minimum.length === 0)
        continue;
      clients++;
      for (const each of minimum) wanted.set(NAMES.map((name) => each[name] ?? 0).join(), each);
    }
  const isComplete = clients > 0 && clients === allocator.live.all;
  return isComplete && wanted.size <= OFFERABLE_AGENTS_MAX ? wanted : undefined;
}

function meets(resources: Resources, minimum: Minimum): boolean {
  return NAMES.every((name) => scalarOf(resources, name) >= (minimum[name] ?? 0));
}
