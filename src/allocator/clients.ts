// A client is a (framework, role) pair, as in Mesos' sorter. It exists while the framework is subscribed to the role or
// has an allocation in it. This file maintains client liveness and the counts derived from it.
import type { FrameworkId, RoleName } from "../kernel/ids.ts";
import { countAccess, mayHave } from "./access.ts";
import { isBlocking } from "./blocking.ts";
import { agentOf, clientOf, frameworkOf, roleOf } from "./lookups.ts";
import type { AllocatorState, Client, ClientNumber, RoleEntry } from "./model.ts";
import { ensureRole, forgetRoleIfUnused, noteLive, parentOf, topRoles, withAncestors } from "./role-tree.ts";

/** Returns the number of the framework's client in `role`. Creates an unsubscribed client if there is none. */
export function ensureClient(s: AllocatorState, frameworkId: FrameworkId, role: RoleName): ClientNumber {
  const framework = frameworkOf(s, frameworkId);
  const known = framework.clients.get(role);
  if (known !== undefined) return known;
  const number = s.nextClient++;
  framework.clients.set(role, number);
  s.clients.set(number, newClient(frameworkId, role));
  ensureRole(s, role).clients.set(number, true);
  return number;
}

/** Recomputes `live` and the derived counts after a change to the client or its framework. */
export function refreshLive(s: AllocatorState, number: ClientNumber): void {
  const client = clientOf(s, number);
  const framework = frameworkOf(s, client.frameworkId);
  const live = framework.active && client.subscribed && !client.suppressed;
  if (live === client.live) return;
  if (live) catchUp(s, client);
  client.live = live;
  client.waitsSince = null;
  const change = live ? 1 : -1;
  countAccess(s.live, framework, change);
  noteLive(s, client.role, change);
  for (const agentId of client.filtered.keys()) {
    const agent = agentOf(s, agentId);
    if (mayHave(framework, agent) && isBlocking(agent.filters.get(number))) agent.blocked += change;
  }
}

/** Removes the client if it is unsubscribed and has no allocation, then removes its role if that is unused too. */
export function forgetIfUnused(s: AllocatorState, number: ClientNumber): void {
  const client = clientOf(s, number);
  if (client.subscribed || client.agentCount > 0) return;
  frameworkOf(s, client.frameworkId).clients.delete(client.role);
  s.clients.delete(number);
  roleOf(s, client.role).clients.delete(number);
  forgetRoleIfUnused(s, client.role);
}

/**
 * Raises the allocation count of a client that becomes live to the lowest count among its peers, and does the same for
 * every role that becomes live with it. Otherwise a new client that declines everything would win all ties until it had
 * received as many offers as the existing clients.
 */
function catchUp(s: AllocatorState, client: Client): void {
  const role = roleOf(s, client.role);
  raise(client, livePeers(s, role));
  if (role.own.liveClients > 0) return;
  raise(role.own, liveChildren(s, role));
  for (const each of withAncestors(client.role)) {
    const entry = roleOf(s, each);
    if (entry.liveClients > 0) return;
    raise(entry, liveSiblings(s, each));
    if (entry.children.size === 0) entry.own.given = entry.given;
  }
}

/** Returns the role's competitors: its live siblings and its parent's own frameworks. */
function liveSiblings(s: AllocatorState, role: RoleName): readonly Turns[] {
  const parent = parentOf(role);
  if (parent === null) return liveRoles(s, topRoles(s));
  const above = roleOf(s, parent);
  return above.own.liveClients > 0 ? [above.own, ...liveChildren(s, above)] : liveChildren(s, above);
}

function liveChildren(s: AllocatorState, role: RoleEntry): readonly Turns[] {
  return liveRoles(s, role.children.keys());
}

function* livePeers(s: AllocatorState, role: RoleEntry): Generator<Turns> {
  for (const number of role.clients.keys()) {
    const peer = clientOf(s, number);
    if (peer.live) yield peer;
  }
}

function liveRoles(s: AllocatorState, roles: Iterable<RoleName>): readonly Turns[] {
  return [...roles].map((role) => roleOf(s, role)).filter((entry) => entry.liveClients > 0);
}

interface Turns {
  given: number;
}

function raise(newcomer: Turns, peers: Iterable<Turns>): void {
  let least = Number.POSITIVE_INFINITY;
  for (const { given } of peers) {
    // Return early: thousands of clients subscribing at once would otherwise take quadratic time.
    if (given <= newcomer.given) return;
    if (given < least) least = given;
  }
  if (least !== Number.POSITIVE_INFINITY) newcomer.given = least;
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
