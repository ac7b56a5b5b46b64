// Holds a rented machine for a waiting gang in the decision that registers its agent. The machines of a gang join one by one,
// and the allocator would offer each to later work before the next pass. That pass corrects or releases the hold.

import { POOL_MACHINE_ATTRIBUTE } from "../../../kernel/agents/pools.ts";
import type { Millis } from "../../../kernel/ids.ts";
import type { Event, EventOf } from "../../events.ts";
import type { ClusterState } from "../../model.ts";
import { roomOfNewAgent } from "../../pools/sizing/template.ts";
import { stalledAt } from "../demand/waits.ts";
import { HOLDS_MAX } from "../limits.ts";
import type { QueueHold } from "../queue-model.ts";
import { compareInRole } from "../shares/order.ts";
import { type Waiting, waitingDemands } from "../shares/waiting.ts";

/** @param id for a new hold */
export function holdNewMachine(
  state: ClusterState,
  { agentId, spec }: EventOf<"AgentRegistered">,
  now: Millis,
  id: number,
): readonly Event[] {
  const { holds } = state.preemption;
  if (!(POOL_MACHINE_ATTRIBUTE in spec.attributes) || holds.size >= HOLDS_MAX) return [];
  const holdOf = ({ key }: Waiting) => holds.values().find((hold) => hold.key === key);
  const gangs = waitingDemands(state, now)
    .filter(({ demand }) => demand.gang !== undefined && demand.wait !== undefined)
    .map((waiting) => ({ waiting, hold: holdOf(waiting) }))
    .toArray()
    .sort((a, b) => (a.hold?.id ?? id) - (b.hold?.id ?? id) || compareInRole(a.waiting, b.waiting));
  for (const { waiting, hold = emptyHold(waiting, id, now) } of gangs) {
    const resources = roomOfNewAgent(state, spec, waiting.framework.id, waiting.demand);
    if (resources !== undefined)
      return [{ kind: "HoldPlaced", hold: { ...hold, parts: [...hold.parts, { agentId, resources }] } }];
  }
  return [];
}

function emptyHold({ key, framework, demand, standing }: Waiting, id: number, now: Millis): QueueHold {
  return {
    id,
    key,
    frameworkId: framework.id,
    role: demand.role,
    name: demand.name,
    standing,
    isGuaranteed: false,
    stalledAt: stalledAt(demand, now),
    timeLimitMs: demand.timeLimitMs ?? null,
    parts: [],
    startAt: null,
    isOpenEnded: false,
    awaitsQuota: false,
  };
}
