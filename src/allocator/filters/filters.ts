// Offer filters. After a framework declines resources, its role gets no offer for a subset of them on that agent until
// the filter expires. The state module decides when to add a filter and for how long.
import { assert } from "../../kernel/assert.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../../kernel/ids.ts";
import { minOf } from "../../kernel/lists.ts";
import { contains, equal, type Resources } from "../../placement/resources/resources.ts";
import { FILTERS_PER_AGENT_COUNT_MAX } from "../limits.ts";
import { agentOf, clientOf, frameworkOf } from "../lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber, OfferFilter } from "../model.ts";
import { offerableTo, replaceFilters } from "./blocking.ts";
import { cancelExpiry, scheduleExpiry, takeDueBucket } from "./expiries.ts";

/**
 * Filters subsets of `resources` for the client until `until`. Does nothing if the framework has left the role. A
 * filter is dropped if another one covers its resources for at least as long.
 */
export function addFilter(
  s: AllocatorState,
  frameworkId: FrameworkId,
  role: RoleName,
  agentId: AgentId,
  resources: Resources,
  until: Millis,
): void {
  assert(Number.isSafeInteger(until), "filter expiry is not a valid time", { until });
  const agent = agentOf(s, agentId);
  const clientNumber = frameworkOf(s, frameworkId).clients.get(role);
  if (clientNumber === undefined || !clientOf(s, clientNumber).subscribed) return;
  const existing = agent.filters.get(clientNumber) ?? [];
  if (existing.some((other) => other.until >= until && contains(other.resources, resources))) return;
  const notSubsumed = existing.filter(
    (other) => other.until > until || !contains(resources, other.resources),
  );
  const retained = evictIfFull(notSubsumed);
  for (const filter of existing) if (!retained.includes(filter)) cancelExpiry(s.expiries, filter.until);
  scheduleExpiry(s.expiries, until, agentId, clientNumber);
  const blocks = contains(resources, offerableTo(s, clientNumber, agent.free));
  replaceFilters(s, agentId, clientNumber, [
    ...retained,
    { resources: internResources(agent, resources), until, blocks },
  ]);
}

/** Removes the filters with `until <= now`. */
export function expireFilters(s: AllocatorState, now: Millis): void {
  for (let due = takeDueBucket(s.expiries, now); due !== null; due = takeDueBucket(s.expiries, now)) {
    const { until, bucket } = due;
    for (const [index, agentId] of bucket.agentIds.entries()) {
      const clientNumber = bucket.clients[index];
      const filters =
        clientNumber === undefined ? undefined : s.agents.get(agentId)?.filters.get(clientNumber);
      if (clientNumber === undefined || filters === undefined) continue;
      replaceFilters(
        s,
        agentId,
        clientNumber,
        filters.filter((filter) => filter.until !== until),
      );
    }
  }
}

/** Removes the framework's filters in `role`, or in all roles if `role` is null. */
export function clearFilters(s: AllocatorState, frameworkId: FrameworkId, role: RoleName | null): void {
  for (const [name, clientNumber] of frameworkOf(s, frameworkId).clients) {
    if (role === null || name === role) clearFiltersOfClient(s, clientNumber);
  }
}

export function clearFiltersOfClient(s: AllocatorState, clientNumber: ClientNumber): void {
  for (const agentId of [...clientOf(s, clientNumber).filtered.keys()])
    clearFiltersOn(s, agentId, clientNumber);
}

/** Removes all filters on the agent. */
export function clearFiltersOfAgent(
  s: AllocatorState,
  agentId: AgentId,
  agent: AgentEntry = agentOf(s, agentId),
): void {
  for (const clientNumber of [...agent.filters.keys()]) clearFiltersOn(s, agentId, clientNumber);
}

function clearFiltersOn(s: AllocatorState, agentId: AgentId, clientNumber: ClientNumber): void {
  for (const { until } of agentOf(s, agentId).filters.get(clientNumber) ?? [])
    cancelExpiry(s.expiries, until);
  replaceFilters(s, agentId, clientNumber, []);
}

/**
 * Reuses the agent's `total` or `free` array if it equals `resources`. This saves memory, because most filters cover
 * all free resources.
 */
export function internResources(
  { total, free }: Pick<AgentEntry, "total" | "free">,
  resources: Resources,
): Resources {
  if (equal(resources, total)) return total;
  return equal(resources, free) ? free : resources;
}

/** Drops the filter that expires first if the list is full. */
function evictIfFull(filters: OfferFilter[]): OfferFilter[] {
  if (filters.length < FILTERS_PER_AGENT_COUNT_MAX) return filters;
  const earliest = minOf(filters.map((filter) => filter.until));
  const index = filters.findIndex((filter) => filter.until === earliest);
  return filters.filter((_filter, at) => at !== index);
}
