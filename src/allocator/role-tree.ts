// Maintains the role tree and the sums that are aggregated along it.
import { asId, type RoleName } from "../kernel/ids.ts";
import { isPlain, traitsOf } from "../placement/resources/metadata.ts";
import {
  compareKeys,
  NO_RESOURCES,
  type Resource,
  type Resources,
} from "../placement/resources/resources.ts";
import { WEIGHT_MILLIS_DEFAULT } from "./limits.ts";
import { roleOf } from "./lookups.ts";
import type { AllocatorState, RoleEntry } from "./model.ts";
import { addQuantities, type Quantities, subtractQuantities } from "./resources/quantities.ts";

const SEPARATOR = "/";

/** Returns the parent role, or null for a top-level role. */
export function parentOf(role: RoleName): RoleName | null {
  return role.includes(SEPARATOR) ? asId<RoleName>(role.slice(0, role.lastIndexOf(SEPARATOR))) : null;
}

/** Returns the role, then its ancestors from the nearest to the top. */
export function withAncestors(role: RoleName): readonly RoleName[] {
  const roles = [role];
  for (let parent = parentOf(role); parent !== null; parent = parentOf(parent)) roles.push(parent);
  return roles;
}

/** Returns the top-level roles in insertion order. */
export function topRoles(s: AllocatorState): readonly RoleName[] {
  return [...s.roles.keys()].filter((role) => parentOf(role) === null);
}

/**
 * Returns the role's entry, creating it if needed. Ancestors are created first, so the tree can be rebuilt in Map
 * order.
 */
export function ensureRole(s: AllocatorState, role: RoleName): RoleEntry {
  if (!s.roles.has(role)) {
    const parent = parentOf(role);
    if (parent !== null) ensureRole(s, parent).children.set(role, true);
    s.roles.set(role, newRole());
  }
  return roleOf(s, role);
}

/** Removes the role if it is unused, then any ancestors that become unused. */
export function removeRoleIfUnused(s: AllocatorState, role: RoleName): void {
  const entry = roleOf(s, role);
  const isInUse = entry.clients.size > 0 || entry.children.size > 0;
  if (isInUse || entry.weightMillis !== WEIGHT_MILLIS_DEFAULT) return;
  if (entry.quota !== null || entry.reservedFree.size > 0) return;
  s.roles.delete(role);
  const parent = parentOf(role);
  if (parent === null) return;
  const parentEntry = roleOf(s, parent);
  parentEntry.children.delete(role);
  if (parentEntry.children.size === 0) parentEntry.own.given = parentEntry.given;
  removeRoleIfUnused(s, parent);
}

export function addToRole(s: AllocatorState, role: RoleName, resources: Resources): void {
  changeSums(s, role, resources, addQuantities);
  const revocable = revocableOf(resources);
  if (revocable.length === 0) return;
  for (const ancestor of withAncestors(role)) addQuantities(roleOf(s, ancestor).revocable, revocable);
}

export function subtractFromRole(s: AllocatorState, role: RoleName, resources: Resources): void {
  changeSums(s, role, resources, subtractQuantities);
  const revocable = revocableOf(resources);
  if (revocable.length === 0) return;
  for (const ancestor of withAncestors(role)) subtractQuantities(roleOf(s, ancestor).revocable, revocable);
}

/** Updates the roles after an agent's unallocated resources changed from `before` to `now`. */
export function replaceReservedFree(s: AllocatorState, before: Resources, after: Resources): void {
  const [removed, added] = withoutCommonScalars(before, after);
  for (const [role, resource] of reservedIn(added)) {
    ensureRole(s, role);
    for (const ancestor of withAncestors(role)) addQuantities(roleOf(s, ancestor).reservedFree, [resource]);
  }
  const previouslyReserved = reservedIn(removed);
  for (const [role, resource] of previouslyReserved) {
    for (const ancestor of withAncestors(role))
      subtractQuantities(roleOf(s, ancestor).reservedFree, [resource]);
  }
  for (const [role] of previouslyReserved) if (s.roles.has(role)) removeRoleIfUnused(s, role);
}

/** An agent may have hundreds of volumes, of which a change affects few. Both lists are sorted. */
function withoutCommonScalars(a: Resources, b: Resources): readonly [Resources, Resources] {
  const [onlyA, onlyB]: [Resource[], Resource[]] = [[], []];
  let index = 0;
  for (const left of a) {
    let right = b[index];
    while (right !== undefined && right !== left && compareKeys(right, left) <= 0) {
      onlyB.push(right);
      right = b[++index];
    }
    if (right === left && left.value.kind === "scalar") index++;
    else onlyA.push(left);
  }
  return [onlyA, onlyB.concat(b.slice(index))];
}

function reservedIn(resources: Resources): readonly (readonly [RoleName, Resource])[] {
  const reserved: (readonly [RoleName, Resource])[] = [];
  for (const resource of resources) {
    const { reservedTo } = traitsOf(resource.meta);
    if (reservedTo !== null) reserved.push([reservedTo, resource]);
  }
  return reserved;
}

function revocableOf(resources: Resources): Resources {
  return isPlain(resources) ? NO_RESOURCES : resources.filter(({ meta }) => traitsOf(meta).revocable);
}

/** Increments the allocation count of the role and its ancestors. */
export function incrementAllocationCount(s: AllocatorState, role: RoleName, count: number): void {
  roleOf(s, role).own.given += count;
  for (const ancestor of withAncestors(role)) roleOf(s, ancestor).given += count;
}

/** Records that a client of the role became live (1) or stopped being live (-1). */
export function updateLiveCount(s: AllocatorState, role: RoleName, change: 1 | -1): void {
  roleOf(s, role).own.liveClients += change;
  for (const ancestor of withAncestors(role)) roleOf(s, ancestor).liveClients += change;
}

function changeSums(
  s: AllocatorState,
  role: RoleName,
  resources: Resources,
  change: (quantities: Quantities, resources: Resources) => void,
): void {
  change(roleOf(s, role).own.allocated, resources);
  for (const ancestor of withAncestors(role)) change(roleOf(s, ancestor).allocated, resources);
}

function newRole(): RoleEntry {
  return {
    weightMillis: WEIGHT_MILLIS_DEFAULT,
    allocated: new Map(),
    given: 0,
    liveClients: 0,
    own: { allocated: new Map(), given: 0, liveClients: 0 },
    clients: new Map(),
    children: new Map(),
    quota: null,
    reservedFree: new Map(),
    revocable: new Map(),
  };
}
