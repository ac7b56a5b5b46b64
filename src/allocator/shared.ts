// Shared resources are persistent volumes that many tasks and offers can hold at once. Each holder has a full copy, so
// the allocated quantity is a multiple of the volume's size. A volume in use is still offered, but only together with
// unallocated resources. As in Mesos, it counts once per agent toward each client's and role's allocation.
import { asId, type RoleName } from "../kernel/ids.ts";
import type { addAmounts, takeAmounts } from "./amounts.ts";
import { SHARED_COPIES_OFFERED_MAX } from "./limits.ts";
import { clientOf, roleOf } from "./lookups.ts";
import { factsOf, isPlain, isWithin } from "./meta.ts";
import type { AgentEntry, AllocatorState, ClientNumber } from "./model.ts";
import { add, contains, NO_RESOURCES, type Resource, type Resources, without } from "./resources.ts";
import { withAncestors } from "./role-tree.ts";

/** Metadata without this substring is not shared and need not be parsed. */
const SHARED_FIELD = '"shared":';

export function isShared({ meta }: Pick<Resource, "meta">): boolean {
  return meta !== "" && meta.includes(SHARED_FIELD) && factsOf(meta).shared;
}

export function sharedOf(resources: Resources): Resources {
  return isPlain(resources) ? NO_RESOURCES : resources.filter(isShared);
}

/** Returns the resources that are not shared. */
export function exclusiveOf(resources: Resources): Resources {
  return sharedOf(resources).length === 0 ? resources : resources.filter((each) => !isShared(each));
}

/** Whether `resources` has an element with the same name and metadata. */
export function has(resources: Resources, { name, meta }: Resource): boolean {
  return resources.some((each) => each.name === name && each.meta === meta);
}

/** Adds `b` to `a`, skipping shared resources that `a` already has. */
export function unite(a: Resources, b: Resources): Resources {
  return add(
    a,
    b.filter((resource) => !isShared(resource) || !has(a, resource)),
  );
}

/** Subtracts the non-shared part of `taken`. Shared resources remain in full. */
export function withoutExclusive(from: Resources, taken: Resources): Resources {
  return without(from, exclusiveOf(taken));
}

/** Returns one copy of each shared resource, however many copies `shared` contains. */
export function oneCopyEach({ total }: AgentEntry, shared: Resources): Resources {
  return shared.length === 0 ? NO_RESOURCES : total.filter((resource) => has(shared, resource));
}

/**
 * Returns the number of copies in `held`.
 * @param resource a single copy of a scalar resource
 */
export function copiesIn(held: Resources, { name, meta, value }: Resource): number {
  const known = held.find((each) => each.name === name && each.meta === meta);
  if (known?.value.kind !== "scalar" || value.kind !== "scalar") return known === undefined ? 0 : 1;
  return Math.round(known.value.millis / value.millis);
}

/** Returns the offerable resources: the unallocated ones and, if there are any, the shared resources in use. */
export function freeOf(total: Resources, allocated: Resources): Resources {
  const unheld = without(total, allocated);
  if (unheld.length === 0 || isPlain(total)) return unheld;
  const more = total.filter(
    (resource) =>
      isShared(resource) &&
      !has(unheld, resource) &&
      copiesIn(allocated, resource) < SHARED_COPIES_OFFERED_MAX,
  );
  return more.length === 0 ? unheld : add(unheld, more);
}

/** Returns the agent's free resources, excluding shared resources in use. */
export function unheldOf({ free, allocated }: Pick<AgentEntry, "free" | "allocated">): Resources {
  if (allocated.length === 0 || sharedOf(free).length === 0) return free;
  return free.filter((resource) => !isShared(resource) || !has(allocated, resource));
}

/** Whether the resources can be allocated in addition to the agent's current allocations. */
export function isHoldable(agent: AgentEntry, resources: Resources): boolean {
  if (contains(agent.free, resources)) return true;
  return contains(unheldOf(agent), exclusiveOf(resources)) && contains(agent.total, sharedOf(resources));
}

/** Whether the resources consist only of shared resources in use, which are never offered on their own. */
export function isHeldAnyway({ allocated }: AgentEntry, resources: Resources): boolean {
  if (allocated.length === 0 || isPlain(resources)) return false;
  return resources.every((resource) => has(allocated, resource) && isShared(resource));
}

/** Whether a client in the role's subtree holds the resource on the agent. */
export function isHeldWithin(
  s: AllocatorState,
  { allocations }: AgentEntry,
  resource: Resource,
  role: RoleName,
): boolean {
  for (const [number, held] of allocations) {
    if (isWithin(clientOf(s, number).role, role) && has(held, resource)) return true;
  }
  return false;
}

/** Whether the resource is shared and already allocated on the agent to `owner`, a client or a sorter group. */
export function isCountedFor(
  s: AllocatorState,
  agent: AgentEntry,
  resource: Resource,
  who: { readonly number: ClientNumber } | { readonly path: string },
): boolean {
  if (agent.allocations.size === 0 || !has(agent.allocated, resource) || !isShared(resource)) return false;
  if ("number" in who) return has(agent.allocations.get(who.number) ?? NO_RESOURCES, resource);
  const { path } = who;
  if (!path.endsWith("/.")) return isHeldWithin(s, agent, resource, asId(path));
  return [...agent.allocations].some(
    ([number, held]) => `${clientOf(s, number).role}/.` === path && has(held, resource),
  );
}

/**
 * Adds or subtracts shared resources in the client's and its roles' sums, skipping sums in which another holder counts
 * them. Call it before recording an allocation and after removing one.
 */
export function countShared(
  s: AllocatorState,
  agent: AgentEntry,
  number: ClientNumber,
  resources: Resources,
  change: typeof addAmounts | typeof takeAmounts,
): void {
  const client = clientOf(s, number);
  for (const resource of resources) {
    const one = [resource];
    const holders = [...agent.allocations].filter(([, held]) => has(held, resource)).map(([each]) => each);
    if (holders.includes(number)) continue;
    change(client.allocated, one);
    const roles = holders.map((each) => clientOf(s, each).role);
    if (!roles.includes(client.role)) change(roleOf(s, client.role).own.allocated, one);
    for (const each of withAncestors(client.role)) {
      if (!roles.some((role) => isWithin(role, each))) change(roleOf(s, each).allocated, one);
    }
  }
}
