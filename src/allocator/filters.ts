// Offer filters. After a framework declines resources, its role gets no offer for a subset of them on that agent until
// the filter expires. The state module decides when to add a filter and for how long.
import { assert } from "../kernel/assert.ts";
import type { AgentId, FrameworkId, Millis, RoleName } from "../kernel/ids.ts";
import { minOf } from "../kernel/lists.ts";
import { offerableTo, replaceFilters } from "./blocking.ts";
import { cancelExpiry, scheduleExpiry, takeDueBucket } from "./expiries.ts";
import { FILTERS_PER_AGENT_COUNT_MAX } from "./limits.ts";
import { agentOf, clientOf, frameworkOf } from "./lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber, Filter } from "./model.ts";
import { contains, equal, type Resources } from "./resources.ts";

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
  const number = frameworkOf(s, frameworkId).clients.get(role);
  if (number === undefined || !clientOf(s, number).subscribed) return;
  const before = agent.filters.get(number) ?? [];
  if (before.some((other) => other.until >= until && contains(other.resources, resources))) return;
  const outlasting = before.filter((other) => other.until > until || !contains(resources, other.resources));
  const kept = withRoomForOne(outlasting);
  for (const filter of before) if (!kept.includes(filter)) cancelExpiry(s.expiries, filter.until);
  scheduleExpiry(s.expiries, until, agentId, number);
  const blocks = contains(resources, offerableTo(s, number, agent.free));
  replaceFilters(s, agentId, number, [...kept, { resources: sharedWith(agent, resources), until, blocks }]);
}

/** Removes the filters with `until <= now`. */
export function expireFilters(s: AllocatorState, now: Millis): void {
  for (let due = takeDueBucket(s.expiries, now); due !== null; due = takeDueBucket(s.expiries, now)) {
    const { until, bucket } = due;
    for (const [index, agentId] of bucket.agentIds.entries()) {
      const number = bucket.clients[index];
      const filters = number === undefined ? undefined : s.agents.get(agentId)?.filters.get(number);
      if (number === undefined || filters === undefined) continue;
      replaceFilters(
        s,
        agentId,
        number,
        filters.filter((filter) => filter.until !== until),
      );
    }
  }
}

/** Removes the framework's filters in `role`, or in all roles if `role` is null. */
export function clearFilters(s: AllocatorState, frameworkId: FrameworkId, role: RoleName | null): void {
  for (const [name, number] of frameworkOf(s, frameworkId).clients) {
    if (role === null || name === role) clearFiltersOfClient(s, number);
  }
}

export function clearFiltersOfClient(s: AllocatorState, number: ClientNumber): void {
  for (const agentId of [...clientOf(s, number).filtered.keys()]) clearFiltersOn(s, agentId, number);
}

/** Removes all filters on the agent. */
export function clearFiltersOfAgent(
  s: AllocatorState,
  agentId: AgentId,
  agent: AgentEntry = agentOf(s, agentId),
): void {
  for (const number of [...agent.filters.keys()]) clearFiltersOn(s, agentId, number);
}

function clearFiltersOn(s: AllocatorState, agentId: AgentId, number: ClientNumber): void {
  for (const { until } of agentOf(s, agentId).filters.get(number) ?? []) cancelExpiry(s.expiries, until);
  replaceFilters(s, agentId, number, []);
}

/**
 * Reuses the agent's `total` or `free` array if it equals `resources`. This saves memory, because most filters cover
 * all free resources.
 */
export function sharedWith(
  { total, free }: Pick<AgentEntry, "total" | "free">,
  resources: Resources,
): Resources {
  if (equal(resources, total)) return total;
  return equal(resources, free) ? free : resources;
}

/** Drops the filter that expires first if the list is full. */
function withRoomForOne(filters: Filter[]): Filter[] {
  if (filters.length < FILTERS_PER_AGENT_COUNT_MAX) return filters;
  const first = minOf(filters.map((filter) => filter.until));
  const index = filters.findIndex((filter) => filter.until === first);
  return filters.filter((_filter, at) => at !== index);
}
