// Finds room for the tasks of one demand, from the cheapest to the dearest: free resources, resources in recent offers,
// and those of victims.
import { add, exclusiveOf, NO_RESOURCES, type Resources } from "../../../allocator/index.ts";
import type { AgentId, FrameworkId } from "../../../kernel/ids.ts";
import type { ClusterState, Offer } from "../../model.ts";
import { OFFER_RESPONSE_MS, OWN_OFFER_RESPONSE_MS } from "../limits.ts";
import type { Withheld } from "../shares/withheld.ts";
import type { Chosen, Search } from "./search.ts";

export interface Room {
  readonly free: readonly Chosen[];
  /** Only after recent offers are rescinded. */
  readonly offered: readonly Chosen[];
  readonly freed: readonly Chosen[];
}

export interface RoomRequest {
  readonly count: number;
  readonly withheld: Withheld;
  /** From `recentOffers`. */
  readonly offers: ReadonlyMap<AgentId, Resources>;
  /** The unused resources have been searched already. */
  readonly isUnusedTaken?: boolean;
  /** Null to look for no victims. See `Search.placeWithVictims`. */
  readonly victims: { readonly from: number; readonly workMax: number } | null;
}

export const NO_ROOM: Room = { free: [], offered: [], freed: [] };

/** A gang gets room for all of its tasks or for none. */
export function findRoom(search: Search, request: RoomRequest): Room {
  const { count, withheld, offers, isUnusedTaken = false, victims } = request;
  const isGang = search.claimant.demand.gang !== undefined;
  search.restrict(withheld);
  // Recording a large gang's tasks and taking them back is slow.
  if (
    isGang &&
    fittingTasks(search, count) < count &&
    (victims === null || !search.mayFindVictims(victims.workMax))
  )
    return NO_ROOM;
  search.restrict(withheld, offers);
  const free = isUnusedTaken ? [] : search.placeInUnused(count);
  search.restrict(withheld);
  const offered = isUnusedTaken || offers.size === 0 ? [] : search.placeInUnused(count - free.length);
  const missing = count - free.length - offered.length;
  const needsVictims = victims !== null && missing > 0 && !search.placement.isBehind;
  const freed = needsVictims ? search.placeWithVictims(missing, victims.from, victims.workMax) : [];
  if (!isGang || freed.length === missing) return { free, offered, freed };
  search.undo([...free, ...offered, ...freed]);
  return NO_ROOM;
}

/** Returns how many tasks fit without victims, up to `max`. */
export function fittingTasks(search: Search, max: number): number {
  return Math.min(
    max,
    [...search.countUnused(max).values()].reduce((all, each) => all + each, 0),
  );
}

/**
 * Its framework may be launching tasks into it. A rescind would fail those launches.
 * @param grantee the framework that would get the room
 */
export function isRecentOffer(
  { madeAt, frameworkId }: Offer,
  now: number,
  grantee: FrameworkId | null,
): boolean {
  return now - madeAt < (frameworkId === grantee ? OWN_OFFER_RESPONSE_MS : OFFER_RESPONSE_MS);
}

/** Returns the resources in recent offers by agent, except for those that preemptions hold. */
export function recentOffers(
  state: ClusterState,
  now: number,
  grantee: FrameworkId | null,
): ReadonlyMap<AgentId, Resources> {
  const held = new Set(
    [...state.preemption.active.values()].map(({ offer, outcome }) => outcome ?? offer?.id),
  );
  const recent = new Map<AgentId, Resources>();
  for (const offer of state.offers.values()) {
    const { id, agentId, resources, optimistic } = offer;
    if (optimistic === true || held.has(id) || !isRecentOffer(offer, now, grantee)) continue;
    recent.set(agentId, add(recent.get(agentId) ?? NO_RESOURCES, exclusiveOf(resources)));
  }
  return recent;
}
