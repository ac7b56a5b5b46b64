// Shared resources are persistent volumes that many tasks and offers can hold at once. Each holder has a full copy, so
// the allocated quantity is a multiple of the volume's size. A volume in use is still offered, but only together with
// unallocated resources. As in Mesos, it counts once per agent toward each client's and role's allocation.
import { asId, type RoleName } from "../../kernel/ids.ts";
import { isInRoleSubtree, isPlain, traitsOf } from "../../placement/resources/metadata.ts";
import {
  add,
  contains,
  NO_RESOURCES,
  type Resource,
  type Resources,
  without,
} from "../../placement/resources/resources.ts";
import { SHARED_COPIES_OFFERED_MAX } from "../limits.ts";
import { clientOf, roleOf } from "../lookups.ts";
import type { AgentEntry, AllocatorState, ClientNumber } from "../model.ts";
import { withAncestors } from "../role-tree.ts";
import type { addQuantities, subtractQuantities } from "./quantities.ts";

/** Metadata without this substring is not shared and need not be parsed. */
const SHARED_FIELD = '"shared":';

export function isShared({ meta }: Pick<Resource, "meta">): boolean {
  return meta !== "" && meta.includes(SHARED_FIELD) && traitsOf(meta).shared;
}

export function sharedOf(resources: Resources): Resources {
  return isPlain(resources) ? NO_RESOURCES : resources.filter(isShared);
}

/** Returns the resources that are not shared. */
export function exclusiveOf(resources: Resources): Resources {
  return sharedOf(resources).length === 0 ? resources : resources.filter((item) => !isShared(item));
}

/** Whether `resources` has an element with the same name and metadata. */
export function hasResource(resources: Resources, { name, meta }: Resource): boolean {
  return resources.some((item) => item.name === name && item.meta === meta);
}

/** Adds `b` to `a`, skipping shared resources that `a` already has. */
export function addSharedOnce(a: Resources, b: Resources): Resources {
  return add(
    a,
    b.filter((resource) => !isShared(resource) || !hasResource(a, resource)),
  );
}

/** Subtracts the non-shared part of `taken`. Shared resources remain in full. */
export function withoutExclusive(from: Resources, taken: Resources): Resources {
  return without(from, exclusiveOf(taken));
}

/** Returns one copy of each shared resource, however many copies `shared` contains. */
export function oneCopyEach({ total }: AgentEntry, shared: Resources): Resources {
  return shared.length === 0 ? NO_RESOURCES : total.filter((resource) => hasResource(shared, resource));
}

/**
 * Returns the number of copies in `held`.
 * @param resource a single copy of a scalar resource
 */
export function copiesIn(held: Resources, { name, meta, value }: Resource): number {
  const found = held.find((item) => item.name === name && item.meta === meta);
  if (found?.value.kind !== "scalar" || value.kind !== "scalar") return found === undefined ? 0 : 1;
  return Math.round(found.value.millis / value.millis);
}

/** Returns the offerable resources: the unallocated ones and, if there are any, the shared resources in use. */
export function freeOf(total: Resources, allocated: Resources): Resources {
  const unallocated = without(total, allocated);
  if (unallocated.length === 0 || isPlain(total)) return unallocated;
  const sharedInUse = total.filter(
    (resource) =>
      isShared(resource) &&
      !hasResource(unallocated, resource) &&
      copiesIn(allocated, resource) < SHARED_COPIES_OFFERED_MAX,
  );
  return sharedInUse.length === 0 ? unallocated : add(unallocated, sharedInUse);
}

/** Returns the agent's free resources, excluding shared resources in use. */
export function unallocatedOf({ free, allocated }: Pick<AgentEntry, "free" | "allocated">): Resources {
  if (allocated.length === 0 || sharedOf(free).length === 0) return free;
  return free.filter((resource) => !isShared(resource) || !hasResource(allocated, resource));
}

/** Whether the resources can be allocated in addition to the agent's current allocations. */
export function canAllocate(agent: AgentEntry, resources: Resources): boolean {
  if (contains(agent.free, resources)) return true;
  return contains(unallocatedOf(agent), exclusiveOf(resources)) && contains(agent.total, sharedOf(resources));
}

/** Whether the resources consist only of shared resources in use, which are never offered on their own. */
export function isOnlySharedInUse({ allocated }: AgentEntry, resources: Resources): boolean {
  if (allocated.length === 0 || isPlain(resources)) return false;
  return resources.every((resource) => hasResource(allocated, resource) && isShared(resource));
}

/** Whether a client in the role's subtree holds the resource on the agent. */
export function isHeldInSubtree(
  s: AllocatorState,
  { allocations }: AgentEntry,
  resource: Resource,
  role: RoleName,
): boolean {
  for (const [clientNumber, held] of allocations) {
    if (isInRoleSubtree(clientOf(s, clientNumber).role, role) && hasResource(held, resource)) return true;
  }
  return false;
}

/** Whether the resource is shared and already allocated on the agent to `owner`, a client or a sorter group. */
export function isAlreadyCharged(
  s: AllocatorState,
  agent: AgentEntry,
  resource: Resource,
  owner: { readonly number: ClientNumber } | { readonly path: string },
): boolean {
  if (agent.allocations.size === 0 || !hasResource(agent.allocated, resource) || !isShared(resource))
    return false;
  if ("number" in owner) return hasResource(agent.allocations.get(owner.number) ?? NO_RESOURCES, resource);
  const { path } = owner;
  if (!path.endsWith("/.")) return isHeldInSubtree(s, agent, resource, asId(path));
  return [...agent.allocations].some(
    ([clientNumber, held]) => `${clientOf(s, clientNumber).role}/.` === path && hasResource(held, resource),
  );
}

/**
 * Adds or subtracts shared resources in the client's and its roles' sums, skipping sums in which another holder counts
 * them. Call it before recording an allocation and after removing one.
 */
export function updateSharedSums(
  s: AllocatorState,
  agent: AgentEntry,
  clientNumber: ClientNumber,
  resources: Resources,
  change: typeof addQuantities | typeof subtractQuantities,
): void {
  if (resources.length === 0) return;
  const client = clientOf(s, clientNumber);
  for (const resource of resources) {
    const singleCopy = [resource];
    const holders = [...agent.allocations]
      .filter(([, held]) => hasResource(held, resource))
      .map(([item]) => item);
    if (holders.includes(clientNumber)) continue;
    change(client.allocated, singleCopy);
    const roles = holders.map((item) => clientOf(s, item).role);
    if (!roles.includes(client.role)) change(roleOf(s, client.role).own.allocated, singleCopy);
    for (const item of withAncestors(client.role)) {
      if (!roles.some((role) => isInRoleSubtree(role, item))) change(roleOf(s, item).allocated, singleCopy);
    }
  }
}
