// Quota guarantees and limits, which apply to a role's whole subtree. Consumed quota is the offered and used resources
// plus all reservations, excluding revocable resources. Quota on nested roles is a Tepui extension; Mesos rejects it,
// so existing clients are unaffected.
import { assert } from "../../kernel/assert.ts";
import type { RoleName } from "../../kernel/ids.ts";
import { isInRoleSubtree, traitsOf } from "../../placement/resources/metadata.ts";
import type { Resources } from "../../placement/resources/resources.ts";
import { SCALAR_MILLIS_MAX } from "../limits.ts";
import type { AllocatorState, Quota, RoleEntry } from "../model.ts";
import type { Quantities } from "../resources/quantities.ts";
import { ensureRole, removeRoleIfUnused, withAncestors } from "../role-tree.ts";
import { refreshOfferableSums } from "./offerable-sums.ts";

/** @param quota in thousandths by name, with each guarantee within its limit; null removes the quota */
export function setQuota(s: AllocatorState, role: RoleName, quota: Quota | null): void {
  for (const quantities of quota === null ? [] : [quota.guarantees, quota.limits]) {
    for (const millis of quantities.values()) {
      const isValid = Number.isSafeInteger(millis) && millis >= 0 && millis <= SCALAR_MILLIS_MAX;
      assert(isValid, "quota quantity is out of range", { role, millis });
    }
  }
  ensureRole(s, role).quota = quota;
  const quotasBefore = s.quotas.size;
  if (quota === null) s.quotas.delete(role);
  else s.quotas.set(role, true);
  refreshOfferableSums(s, quotasBefore);
  removeRoleIfUnused(s, role);
}

/** Returns the role's consumed quota, in thousandths by name. */
export function consumedQuota(entry: RoleEntry): Quantities {
  const consumed: Quantities = new Map(entry.allocated);
  for (const [name, millis] of entry.reservedFree) consumed.set(name, (consumed.get(name) ?? 0) + millis);
  for (const [name, millis] of entry.revocable) {
    const rest = (consumed.get(name) ?? 0) - millis;
    if (rest === 0) consumed.delete(name);
    else consumed.set(name, rest);
  }
  return consumed;
}

export interface QuotaCharge {
  readonly role: RoleName;
  readonly name: string;
  /** In thousandths. */
  readonly millis: number;
}

/** Yields the quota that allocating the resources to `role` consumes in that role and each ancestor. */
export function* quotaCharges(role: RoleName, resources: Resources): Generator<QuotaCharge> {
  for (const { name, meta, value } of resources) {
    if (value.kind !== "scalar") continue;
    const { reservedTo, revocable } = traitsOf(meta);
    if (revocable) continue;
    for (const ancestor of withAncestors(role)) {
      // A reservation is already charged to its role and ancestors, whether or not it is allocated.
      if (reservedTo !== null && isInRoleSubtree(reservedTo, ancestor)) break;
      yield { role: ancestor, name, millis: value.millis };
    }
  }
}
