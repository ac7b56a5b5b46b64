// Checks the allocator's invariants by recomputing every derived value and comparing it with the stored one. Used by
// tests and the simulator; too slow to run after every event.

import { emptyCapabilityCounts, updateCapabilityCounts } from "../../../src/allocator/capabilities.ts";
import { isBlocking, isContender, offerableTo } from "../../../src/allocator/filters/blocking.ts";
import { WEIGHT_MILLIS_DEFAULT } from "../../../src/allocator/limits.ts";
import { clientOf, frameworkOf, roleOf } from "../../../src/allocator/lookups.ts";
import type { AgentEntry, AllocatorState } from "../../../src/allocator/model.ts";
import { addOfferable } from "../../../src/allocator/quota/offerable-sums.ts";
import { addQuantities, type Quantities } from "../../../src/allocator/resources/quantities.ts";
import {
  exclusiveOf,
  freeOf,
  oneCopyEach,
  sharedOf,
  unallocatedOf,
} from "../../../src/allocator/resources/shared.ts";
import { parentOf, withAncestors } from "../../../src/allocator/role-tree.ts";
import { assert } from "../../../src/kernel/assert.ts";
import { type AgentId, compareText, type RoleName } from "../../../src/kernel/ids.ts";
import { traitsOf } from "../../../src/placement/resources/metadata.ts";
import { contains, equal, scalarOf, sum } from "../../../src/placement/resources/resources.ts";
import { withoutRevocable } from "../../../src/placement/resources/revocable.ts";

/** Throws an InvariantError for the first violated invariant. */
export function checkAllocator(s: AllocatorState): void {
  for (const [agentId, agent] of s.agents) checkAgent(s, agentId, agent);
  checkQuantities(s);
  checkClients(s);
  checkRoles(s);
  checkLive(s);
  checkExpiries(s);
}

function checkAgent(s: AllocatorState, agentId: AgentId, agent: AgentEntry): void {
  const details = { agentId };
  const allocations = [...agent.allocations.values()];
  assert(equal(sum(allocations), agent.allocated), "allocated is the sum of the allocations", details);
  const isFree = equal(agent.free, freeOf(agent.total, agent.allocated));
  assert(isFree, "free equals total minus allocated, plus shared resources", details);
  assert(
    allocations.every((resources) => resources.length > 0),
    "no allocation is empty",
    details,
  );
  assert(
    countValues(allocations) === countValues([agent.allocated]),
    "no allocation overlaps another",
    details,
  );
  assert(agent.gpu === scalarOf(agent.total, "gpus") > 0, "gpu says whether the total has GPUs", details);
  const listed = s.withFree.has(agentId);
  const isWithFree = agent.active && agent.free.length > 0;
  assert(listed === isWithFree, "withFree lists the active agents with free resources", details);
  let blocked = 0;
  for (const [clientNumber, filters] of agent.filters) {
    const client = clientOf(s, clientNumber);
    assert(filters.length > 0 && client.subscribed, "filters belong to a subscribed client", details);
    const offer = offerableTo(s, clientNumber, agent.free);
    for (const filter of filters) {
      const expected = agent.free.length === 0 || filter.blocks === contains(filter.resources, offer);
      assert(expected, "a filter blocks exactly when it covers the offerable resources", details);
    }
    if (isBlocking(filters) && isContender(s, client, agent)) blocked++;
  }
  assert(agent.blocked === blocked, "blocked counts the contenders with a blocking filter", details);
}

/**
 * Counts the values in ranges and the items in sets. The union of overlapping lists has a lower count than the lists.
 */
function countValues(lists: readonly AgentEntry["allocated"][]): number {
  let count = 0;
  for (const { value } of lists.flat()) {
    if (value.kind === "set") count += value.items.length;
    if (value.kind === "ranges")
      count += value.ranges.reduce((all, { begin, end }) => all + end - begin + 1, 0);
  }
  return count;
}

function checkQuantities(s: AllocatorState): void {
  const totals: Quantities = new Map();
  const byClient = new Map<number, Quantities>();
  const byRole = new Map<string, Quantities>();
  const reserved = new Map<string, Quantities>();
  const revocable = new Map<string, Quantities>();
  for (const agent of s.agents.values()) {
    addQuantities(totals, withoutRevocable(agent.total));
    const seen = new Set<string>();
    for (const resource of unallocatedOf(agent)) {
      const { reservedTo } = traitsOf(resource.meta);
      const ancestry = reservedTo === null ? [] : withAncestors(reservedTo);
      for (const ancestor of ancestry) addQuantities(quantitiesAt(reserved, ancestor), [resource]);
    }
    for (const [clientNumber, resources] of agent.allocations) {
      const { role } = clientOf(s, clientNumber);
      const exclusive = exclusiveOf(resources);
      for (const resource of oneCopyEach(agent, sharedOf(resources))) {
        addQuantities(quantitiesAt(byClient, clientNumber), [resource]);
        for (const ancestor of [ownFrameworksKey(role), ...withAncestors(role)]) {
          const key = `${ancestor} ${resource.name} ${resource.meta}`;
          if (!seen.has(key)) addQuantities(quantitiesAt(byRole, ancestor), [resource]);
          seen.add(key);
        }
      }
      addQuantities(quantitiesAt(byClient, clientNumber), exclusive);
      addQuantities(quantitiesAt(byRole, ownFrameworksKey(role)), exclusive);
      const revocableResources = resources.filter(({ meta }) => traitsOf(meta).revocable);
      for (const ancestor of withAncestors(role)) {
        addQuantities(quantitiesAt(byRole, ancestor), exclusive);
        addQuantities(quantitiesAt(revocable, ancestor), revocableResources);
      }
    }
  }
  assertSame(s.totals, totals, "totals are the sum over agents");
  const offerable: Quantities = new Map();
  if (s.quotas.size > 0) addOfferable(s, offerable);
  assertSame(s.offerableSums, offerable, "offerableSums is the sum over agents");
  for (const [clientNumber, client] of s.clients) {
    assertSame(
      client.allocated,
      quantitiesAt(byClient, clientNumber),
      "a client's allocation is the sum over agents",
    );
  }
  for (const [role, entry] of s.roles) {
    assertSame(entry.allocated, quantitiesAt(byRole, role), "a role's allocation is the sum over agents");
    const own = quantitiesAt(byRole, ownFrameworksKey(role));
    assertSame(entry.own.allocated, own, "the allocation of a role's own frameworks is the sum over agents");
    assertSame(entry.reservedFree, quantitiesAt(reserved, role), "reservedFree is the sum over agents");
    assertSame(
      entry.revocable,
      quantitiesAt(revocable, role),
      "a role's revocable allocation is the sum over agents",
    );
  }
}

function checkClients(s: AllocatorState): void {
  let clientCount = 0;
  for (const [frameworkId, framework] of s.frameworks) {
    for (const [role, clientNumber] of framework.clients) {
      const client = clientOf(s, clientNumber);
      clientCount++;
      assert(
        client.frameworkId === frameworkId && client.role === role,
        "a client matches its framework and role",
      );
      assert(roleOf(s, role).clients.has(clientNumber), "a role lists its clients", {
        role,
        number: clientNumber,
      });
      const agents = [...s.agents.values()].filter((agent) => agent.allocations.has(clientNumber)).length;
      assert(client.agentCount === agents, "agentCount counts the agents", { number: clientNumber });
      assert(client.subscribed || agents > 0, "every client is subscribed or has an allocation", {
        number: clientNumber,
      });
      const filtered = [...s.agents].filter(([, agent]) => agent.filters.has(clientNumber)).map(([id]) => id);
      const listed = [...client.filtered.keys()].sort(compareText).join(" ");
      assert(listed === filtered.sort(compareText).join(" "), "filtered lists the agents", {
        number: clientNumber,
      });
    }
  }
  assert(clientCount === s.clients.size, "every client belongs to a framework");
  const inRoles = [...s.roles.values()].reduce((all, role) => all + role.clients.size, 0);
  assert(clientCount === inRoles, "every client belongs to a role");
}

function checkLive(s: AllocatorState): void {
  const live = emptyCapabilityCounts();
  const byRole = new Map<string, number>();
  for (const [clientNumber, client] of s.clients) {
    const framework = frameworkOf(s, client.frameworkId);
    const expected = framework.active && client.subscribed && !client.suppressed;
    assert(
      client.live === expected,
      "a client is live exactly when it is active, subscribed and not suppressed",
      { number: clientNumber },
    );
    if (!expected) continue;
    updateCapabilityCounts(live, framework, 1);
    for (const role of [ownFrameworksKey(client.role), ...withAncestors(client.role)]) {
      byRole.set(role, (byRole.get(role) ?? 0) + 1);
    }
  }
  const areCounted =
    live.all === s.live.all &&
    live.gpu === s.live.gpu &&
    live.regionAware === s.live.regionAware &&
    live.both === s.live.both;
  assert(areCounted, "live counts the live clients", { live });
  for (const [role, entry] of s.roles) {
    assert(entry.liveClients === (byRole.get(role) ?? 0), "a role counts its live clients", { role });
    const own = byRole.get(ownFrameworksKey(role)) ?? 0;
    assert(entry.own.liveClients === own, "a role counts the live clients of its own frameworks", { role });
  }
}

function checkExpiries(s: AllocatorState): void {
  const counts: Quantities = new Map();
  for (const [agentId, agent] of s.agents) {
    for (const [clientNumber, filters] of agent.filters) {
      for (const { until } of filters) {
        counts.set(String(until), (counts.get(String(until)) ?? 0) + 1);
        const bucket = s.expiries.buckets.get(until);
        const found = bucket?.agentIds.some(
          (id, at) => id === agentId && bucket.clients[at] === clientNumber,
        );
        assert(found === true, "a filter is in the bucket for its expiry time", {
          agentId,
          number: clientNumber,
          until,
        });
      }
    }
  }
  const actual = new Map([...s.expiries.buckets].map(([until, { count }]) => [String(until), count]));
  assertSame(actual, counts, "a bucket counts its filters");
  const first = [...s.expiries.buckets.keys()].reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  assert(
    (s.expiries.heap[0] ?? Number.POSITIVE_INFINITY) === first,
    "the top of the heap is the earliest expiry time",
  );
  const heap = new Set(s.expiries.heap);
  assert(
    [...s.expiries.buckets.keys()].every((until) => heap.has(until)),
    "the heap contains every expiry time",
  );
}

function checkRoles(s: AllocatorState): void {
  for (const [role, entry] of s.roles) {
    const parent = parentOf(role);
    const isListed = parent === null || s.roles.get(parent)?.children.has(role) === true;
    assert(isListed, "a role is listed by its parent", { role });
    const hasMatchingCount = entry.children.size > 0 || entry.own.given === entry.given;
    assert(hasMatchingCount, "a leaf role has the allocation count of its own frameworks", { role });
    const isUsed = entry.clients.size + entry.children.size + entry.reservedFree.size > 0;
    const isConfigured = entry.weightMillis !== WEIGHT_MILLIS_DEFAULT || entry.quota !== null;
    assert(isUsed || isConfigured, "every role is in use or configured", { role });
    assert((entry.quota !== null) === s.quotas.has(role), "quotas lists the roles with a quota", { role });
    for (const child of entry.children.keys())
      assert(s.roles.has(child), "every child role exists", { child });
  }
}

/** Returns the key for a role's own frameworks, excluding its descendants. */
function ownFrameworksKey(role: RoleName): string {
  return `${role}/.`;
}

function quantitiesAt<Key>(all: Map<Key, Quantities>, key: Key): Quantities {
  const amounts = all.get(key) ?? new Map();
  all.set(key, amounts);
  return amounts;
}

function assertSame(
  actual: ReadonlyMap<string, number>,
  expected: ReadonlyMap<string, number>,
  message: string,
): void {
  const same =
    actual.size === expected.size && [...expected].every(([key, value]) => actual.get(key) === value);
  assert(same, message, { actual: [...actual], expected: [...expected] });
}
