// Operator operations on an agent's resources. Offers that hold the needed resources are rescinded, with a filter as if
// they were declined. A rejected operation rescinds nothing.

import { add, addSharedOnce, availableOn, equal, without } from "../../../allocator/index.ts";
import type { Millis } from "../../../kernel/ids.ts";
import { pushAll } from "../../../kernel/lists.ts";
import { agentTotal } from "../../agent-resources.ts";
import type { Context, Operate } from "../../commands.ts";
import type { Event } from "../../events.ts";
import { RESCINDED_REFUSE_MS } from "../../limits.ts";
import { after, offersOf } from "../../lookups.ts";
import type { Agent, ClusterState, Offer } from "../../model.ts";
import { checkReservationShare } from "../../named-volumes/agent-share.ts";
import { subtractUses, usesOf } from "../../usage.ts";
import { accepted, type Decision, rejected } from "../decision.ts";
import { rescindConflictingOffers } from "../offers/conflicts.ts";
import {
  type ConversionOutcome,
  convert,
  neededBy,
  resolveVolumes,
  validateConversion,
} from "./conversions.ts";

export function decideOperate(
  state: ClusterState,
  { agentId, operation: requested }: Operate,
  { now }: Context,
): Decision {
  const agent = state.agents.get(agentId);
  if (agent === undefined || agent.connection.kind === "unreachable") {
    return rejected("agent-unknown", "No agent found with specified ID");
  }
  const operation = resolveVolumes(requested, agentTotal(agent));
  const error = validateConversion(operation, agentTotal(agent), null, () => usesOf(state, agent));
  if (error !== null) return rejected("operation-invalid", error);
  return convertOnAgent(state, agent, operation, now);
}

/** Applies a valid operation. */
export function convertOnAgent(
  state: ClusterState,
  agent: Agent,
  operation: Operate["operation"],
  now: Millis,
): Decision {
  const agentId = agent.id;
  const { offers, outcome } = selectOffersToRescind(state, agent, operation);
  if (typeof outcome === "string") return rejected("operation-conflict", outcome);
  if (!fitsUnreachableTasks(state, agent, outcome)) {
    return rejected("operation-conflict", "The resources are in use by unreachable tasks on the agent");
  }
  const total = agentTotal(agent);
  const nextTotal = add(without(total, outcome.consumed), outcome.converted);
  const crowded = checkReservationShare(state, agent, total, nextTotal);
  if (crowded !== null) return rejected("operation-conflict", crowded);
  const events: Event[] = [];
  if (offers.length > 0) {
    const refs = offers.map(({ frameworkId, id }) => ({ frameworkId, offerId: id }));
    const refuseUntil = after(now, RESCINDED_REFUSE_MS);
    events.push({ kind: "OffersRescinded", cause: "resources-converted", offers: refs, refuseUntil });
  }
  const { consumed, converted } = outcome;
  if (consumed.length > 0) {
    const rescindedIds = offers.map(({ id }) => id);
    pushAll(events, rescindConflictingOffers(state, agent, rescindedIds, consumed, converted));
    const { type } = operation;
    events.push({ kind: "AgentResourcesConverted", agentId, operation: type, consumed, converted, by: null });
  }
  return accepted(events);
}

/**
 * Checks that an agent that is not connected still has room for its unreachable tasks, which reclaim their resources
 * when it returns.
 */
function fitsUnreachableTasks(
  state: ClusterState,
  agent: Agent,
  { consumed, converted }: ConversionOutcome,
): boolean {
  if (agent.connection.kind === "connected") return true;
  const total = add(without(agentTotal(agent), consumed), converted);
  return subtractUses(total, usesOf(state, agent)) !== null;
}

/** Picks the oldest offers that contain missing resources, until the operation fits. */
function selectOffersToRescind(
  state: ClusterState,
  agent: Agent,
  operation: Operate["operation"],
): { readonly offers: readonly Offer[]; readonly outcome: ConversionOutcome | string } {
  const free = availableOn(state.allocator, agent.id);
  const offers: Offer[] = [];
  let available = free;
  let outcome = convert(available, operation, null);
  let missing = without(neededBy(operation), free);
  for (const offer of offersOf(state, agent)) {
    if (typeof outcome !== "string") break;
    if (offer.optimistic === true) continue;
    const rest = without(missing, offer.resources);
    if (equal(rest, missing)) continue;
    missing = rest;
    offers.push(offer);
    available = addSharedOnce(available, offer.resources);
    outcome = convert(available, operation, null);
  }
  return { offers, outcome };
}
