// The role list view: each role's dominant share, weight and quota usage.

import { dominantShare, type Quota, type Resources, scalarOf, withAncestors } from "../../allocator/index.ts";
import type { RoleName } from "../../kernel/ids.ts";
import { withoutRevocable } from "../../placement/resources/revocable.ts";
import type { ClusterState } from "../../state/model.ts";
import { regularAllocationOf } from "../../state/scheduling/shares/ledger.ts";
import { canViewRole } from "../../state/visibility/hidden-roles.ts";
import { heldByRole } from "./held.ts";

type Sums = Map<string, number>;

export type RoleRow = ReturnType<typeof roleRow>;

const MILLIS = 1_000;

export function* roleRows(state: ClusterState): Generator<RoleRow> {
  const offered = offeredByRole(state);
  const held = heldByRole(state);
  const members = new Map<RoleName, number>();
  for (const { spec } of state.frameworks.values())
    for (const role of spec.roles) members.set(role, (members.get(role) ?? 0) + 1);
  for (const name of state.allocator.roles.keys())
    if (canViewRole(state, name))
      yield roleRow(
        state,
        name,
        members.get(name) ?? 0,
        offered.get(name) ?? new Map(),
        held.get(name) ?? [],
      );
}

function roleRow(state: ClusterState, name: RoleName, frameworks: number, offered: Sums, held: Resources) {
  const { allocator, policy } = state;
  const role = allocator.roles.get(name);
  const allocated = role === undefined ? new Map<string, number>() : regularAllocationOf(role);
  const { resource, numerator, denominator } = dominantShare(
    allocator,
    { role: name },
    policy.fairShareExcluded,
  );
  const share = Number(numerator) / Number(denominator);
  const used = (resourceName: string): number =>
    ((allocated.get(resourceName) ?? 0) - (offered.get(resourceName) ?? 0)) / MILLIS;
  const weight = (role?.weightMillis ?? MILLIS) / MILLIS;
  return {
    name,
    weight,
    frameworks,
    /** The number of frameworks that compete for offers in this role and its children. */
    competing: role?.liveClients ?? 0,
    share,
    /** Determines the allocation order: the lowest value receives offers first. */
    weightedShare: share / weight,
    resource,
    cpus: used("cpus"),
    mem: used("mem"),
    cpusOffered: (offered.get("cpus") ?? 0) / MILLIS,
    memOffered: (offered.get("mem") ?? 0) / MILLIS,
    quota: quotaRows(role?.quota ?? null, used, held),
  };
}

function quotaRows(quota: Quota | null, used: (name: string) => number, held: Resources) {
  if (quota === null) return [];
  const names = new Set([...quota.guarantees.keys(), ...quota.limits.keys()]);
  return [...names].map((name) => {
    const limit = quota.limits.has(name) ? (quota.limits.get(name) ?? 0) / MILLIS : null;
    // Work may wait for quota that the role's own tasks still use.
    const unused = Math.min(scalarOf(held, name) / MILLIS, (limit ?? Infinity) - used(name));
    return {
      name,
      used: used(name),
      ...(unused > 0 && { held: unused }),
      guarantee: (quota.guarantees.get(name) ?? 0) / MILLIS,
      limit,
    };
  });
}

/** Each role's sum includes its child roles. */
function offeredByRole({ offers }: ClusterState): ReadonlyMap<RoleName, Sums> {
  const sums = new Map<RoleName, Sums>();
  for (const { role, resources, optimistic } of offers.values()) {
    if (optimistic === true) continue;
    for (const ancestor of withAncestors(role)) {
      const sum = sums.get(ancestor) ?? new Map<string, number>();
      for (const { name, value } of withoutRevocable(resources))
        if (value.kind === "scalar") sum.set(name, (sum.get(name) ?? 0) + value.millis);
      sums.set(ancestor, sum);
    }
  }
  return sums;
}
