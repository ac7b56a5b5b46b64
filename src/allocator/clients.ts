// A client is a (framework, role) pair, as in Mesos' sorter. It exists while the framework is subscribed to the role or
// has an allocation in it. This file maintains client liveness and the counts derived from it.
import type { FrameworkId, RoleName } from "../kernel/ids.ts";
import { isEligible, updateCapabilityCounts } from "./capabilities.ts";
import { isBlocking } from "./filters/blocking.ts";
import { agentOf, clientOf, frameworkOf, roleOf } from "./lookups.ts";
import type { AllocatorState, Client, ClientNumber, RoleEntry } from "./model.ts";
import {
  ensureRole,
  parentOf,
  removeRoleIfUnused,
  topRoles,
  updateLiveCount,
  withAncestors,
} from "./role-tree.ts";

/** Returns the number of the framework's client in `role`. Creates an unsubscribed client if there is none. */
export function ensureClient(s: AllocatorState, frameworkId: FrameworkId, role: RoleName): ClientNumber {
  const framework = frameworkOf(s, frameworkId);
  const existing = framework.clients.get(role);
  if (existing !== undefined) return existing;
  const clientNumber = s.nextClient++;
  framework.clients.set(role, clientNumber);
  s.clients.set(clientNumber, newClient(frameworkId, role));
  ensureRole(s, role).clients.set(clientNumber, true);
  return clientNumber;
}

/** Recomputes `live` and the derived counts after a change to the client or its framework. */
export function refreshLive(s: AllocatorState, clientNumber: ClientNumber): void {
  const client = clientOf(s, clientNumber);
  const framework = frameworkOf(s, client.frameworkId);
  const live = framework.active && client.subscribed && !client.suppressed;
  if (live === client.live) return;
  if (live) alignAllocationCounts(s, client);
  client.live = live;
  client.waitsSince = null;
  const change = live ? 1 : -1;
  updateCapabilityCounts(s.live, framework, change);
  updateLiveCount(s, client.role, change);
  for (const agentId of client.filtered.keys()) {
    const agent = agentOf(s, agentId);
    if (isEligible(framework, agent) && isBlocking(agent.filters.get(clientNumber))) agent.blocked += change;
  }
}

/** Removes the client if it is unsubscribed and has no allocation, then removes its role if that is unused too. */
export function removeClientIfUnused(s: AllocatorState, clientNumber: ClientNumber): void {
  const client = clientOf(s, clientNumber);
  if (client.subscribed || client.agentCount > 0) return;
  frameworkOf(s, client.frameworkId).clients.delete(client.role);
  s.clients.delete(clientNumber);
  roleOf(s, client.role).clients.delete(clientNumber);
  removeRoleIfUnused(s, client.role);
}

/**
 * Raises the allocation count of a client that becomes live to the lowest count among its peers, and does the same for
 * every role that becomes live with it. Otherwise a new client that declines everything would win all ties until it had
 * received as many offers as the existing clients.
 */
function alignAllocationCounts(s: AllocatorState, client: Client): void {
  const role = roleOf(s, client.role);
  raiseToPeerMinimum(client, livePeers(s, role));
  if (role.own.liveClients > 0) return;
  raiseToPeerMinimum(role.own, liveChildren(s, role));
  for (const ancestor of withAncestors(client.role)) {
    const entry = roleOf(s, ancestor);
    if (entry.liveClients > 0) return;
    raiseToPeerMinimum(entry, liveSiblings(s, ancestor));
    if (entry.children.size === 0) entry.own.given = entry.given;
  }
}

/** Returns the role's competitors: its live siblings and its parent's own frameworks. */
function liveSiblings(s: AllocatorState, role: RoleName): readonly AllocationCount[] {
  const parent = parentOf(role);
  if (parent === null) return liveRoles(s, topRoles(s));
  const parentEntry = roleOf(s, parent);
  return parentEntry.own.liveClients > 0
    ? [parentEntry.own, ...liveChildren(s, parentEntry)]
    : liveChildren(s, parentEntry);
}

function liveChildren(s: AllocatorState, role: RoleEntry): readonly AllocationCount[] {
  return liveRoles(s, role.children.keys());
}

function* livePeers(s: AllocatorState, role: RoleEntry): Generator<AllocationCount> {
  for (const clientNumber of role.clients.keys()) {
    const peer = clientOf(s, clientNumber);
    if (peer.live) yield peer;
  }
}

function liveRoles(s: AllocatorState, roles: Iterable<RoleName>): readonly AllocationCount[] {
  return [...roles].map((role) => roleOf(s, role)).filter((entry) => entry.liveClients > 0);
}

interface AllocationCount {
  given: number;
}

function raiseToPeerMinimum(newcomer: AllocationCount, peers: Iterable<AllocationCount>): void {
  let lowest = Number.POSITIVE_INFINITY;
  for (const { given } of peers) {
    // Return early: thousands of clients subscribing at once would otherwise take quadratic time.
    if (given <= newcomer.given) return;
    if (given < lowest) lowest = given;
  }
  if (lowest !== Number.POSITIVE_INFINITY) newcomer.given = lowest;
}

function newClient(frameworkId: FrameworkId, role: RoleName): Client {
  return {
    frameworkId,
    role,
    subscribed: false,
    suppressed: false,
    live: false,
    allocated: new Map(),
    agentCount: 0,
    given: 0,
    filtered: new Map(),
    waitsSince: null,
  };
}
