// Quota guarantees and limits, which apply to a role's whole subtree. Consumed quota is the offered and used resources
// plus all reservations, excluding revocable resources. Quota on nested roles is a Tepui extension; Mesos rejects it,
// so existing clients are unaffected.
import { assert } from "../kernel/assert.ts";
import type { RoleName } from "../kernel/ids.ts";
import type { Amounts } from "./amounts.ts";
import { SCALAR_MILLIS_MAX } from "./limits.ts";
import { factsOf, isWithin } from "./meta.ts";
import type { AllocatorState, Quota, RoleEntry } from "./model.ts";
import { refreshOfferable } from "./offerable-sums.ts";
import type { Resources } from "./resources.ts";
import { ensureRole, forgetRoleIfUnused, withAncestors } from "./role-tree.ts";

/** @param quota in thousandths by name, with each guarantee within its limit; null removes the quota */
export function setQuota(s: AllocatorState, role: RoleName, quota: Quota | null): void {
  for (const amounts of quota === null ? [] : [quota.guarantees, quota.limits]) {
    for (const millis of amounts.values()) {
      const isRight = Number.isSafeInteger(millis) && millis >= 0 && millis <= SCALAR_MILLIS_MAX;
      assert(isRight, "quota quantity is out of range", { role, millis });
    }
  }
  ensureRole(s, role).quota = quota;
  const quotasBefore = s.quotas.size;
  if (quota === null) s.quotas.delete(role);
  else s.quotas.set(role, true);
  refreshOfferable(s, quotasBefore);
  forgetRoleIfUnused(s, role);
}

/** Returns the role's consumed quota, in thousandths by name. */
export function consumedOf(entry: RoleEntry): Amounts {
  const consumed: Amounts = new Map(entry.allocated);
  for (const [name, millis] of entry.reservedFree) consumed.set(name, (consumed.get(name) ?? 0) + millis);
  for (const [name, millis] of entry.revocable) {
    const rest = (consumed.get(name) ?? 0) - millis;
    if (rest === 0) consumed.delete(name);
    else consumed.set(name, rest);
  }
  return consumed;
}

export interface Charge {
  readonly role: RoleName;
  readonly name: string;
  /** In thousandths. */
  readonly millis: number;
}

/** Yields the quota that allocating the resources to `role` consumes in that role and each ancestor. */
export function* chargesOf(role: RoleName, resources: Resources): Generator<Charge> {
  for (const { name, meta, value } of resources) {
    if (value.kind !== "scalar") continue;
    const { reservedTo, revocable } = factsOf(meta);
    if (revocable) continue;
    for (const each of withAncestors(role)) {
      // A reservation is already charged to its role and ancestors, whether or not it is allocated.
      if (reservedTo !== null && isWithin(reservedTo, each)) break;
      yield { role: each, name, millis: value.millis };
    }
  }
}
