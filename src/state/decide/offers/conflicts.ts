// Rescinds offers whose resources were just used by another framework: the first ACCEPT in the log wins. Offers overlap
// only on an agent with optimistic offers or through a shared volume; all other offers are disjoint.

import {
  add,
  availableOn,
  contains,
  exclusiveOf,
  hasResource,
  NO_RESOURCES,
  type Resources,
  sharedOf,
  without,
} from "../../../allocator/index.ts";
import type { FrameworkId, OfferId } from "../../../kernel/ids.ts";
import type { Event } from "../../events.ts";
import { offersOf } from "../../lookups.ts";
import type { Agent, ClusterState, Offer } from "../../model.ts";
import { rescind } from "./rescind.ts";

/**
 * Returns the rescinds to log before the events that use or convert the agent's resources.
 * @param ended offers that the command removes anyway
 * @param before the unused resources that the command uses or converts
 * @param after what remains of them, or what they are converted to
 */
export function rescindConflictingOffers(
  state: ClusterState,
  agent: Agent,
  removedIds: readonly OfferId[],
  before: Resources,
  after: Resources,
): readonly Event[] {
  const gone = sharedOf(before).filter((resource) => !hasResource(after, resource));
  if (gone.length === 0 && !hasOptimistic(state, agent)) return [];
  const offers = offersOf(state, agent).filter(({ id }) => !removedIds.includes(id));
  const remaining = add(without(unusedOn(state, agent), exclusiveOf(before)), exclusiveOf(after));
  const surviving = selectSurvivingOffers(
    offers.filter(({ resources }) => !gone.some((resource) => hasResource(resources, resource))),
    remaining,
  );
  const lost = offers.filter((offer) => !surviving.has(offer.id));
  return rescind(lost, "taken");
}

function hasOptimistic(state: ClusterState, agent: Agent): boolean {
  for (const offerId of agent.offers.keys()) {
    if (state.offers.get(offerId)?.optimistic === true) return true;
  }
  return false;
}

/** Returns the non-shared resources that no task or executor uses, whether free or offered. */
function unusedOn(state: ClusterState, agent: Agent): Resources {
  let unused = exclusiveOf(availableOn(state.allocator, agent.id));
  for (const { optimistic, resources } of offersOf(state, agent)) {
    if (optimistic !== true) unused = add(unused, exclusiveOf(resources));
  }
  return unused;
}

/**
 * Chooses the offers that still fit, newest first. Exclusive offers must fit together across frameworks. An optimistic
 * offer must fit together with its framework's other offers, because the framework may accept them in one call.
 */
function selectSurvivingOffers(offers: readonly Offer[], remaining: Resources): ReadonlySet<OfferId> {
  const surviving = new Set<OfferId>();
  const own = new Map<FrameworkId, Resources>();
  let rest = remaining;
  const newestFirst = [...offers].reverse();
  for (const { id, frameworkId, resources, optimistic } of newestFirst) {
    const needed = exclusiveOf(resources);
    if (optimistic === true || !contains(rest, needed)) continue;
    rest = without(rest, needed);
    own.set(frameworkId, add(own.get(frameworkId) ?? NO_RESOURCES, needed));
    surviving.add(id);
  }
  for (const { id, frameworkId, resources, optimistic } of newestFirst) {
    const needed = exclusiveOf(resources);
    const before = own.get(frameworkId) ?? NO_RESOURCES;
    if (optimistic !== true || !contains(without(remaining, before), needed)) continue;
    own.set(frameworkId, add(before, needed));
    surviving.add(id);
  }
  return surviving;
}
