// Quota updates by operators. Error messages follow Mesos, without the prefix, which differs per call.
import { formatMillis, type Quota, QuotaPlan } from "../../allocator/index.ts";
import { compareText, type RoleName } from "../../kernel/ids.ts";
import { FORCE_HINT } from "../../kernel/quota-messages.ts";
import type { SetQuota, UpdateQuotas } from "../commands.ts";
import type { Event, RoleQuota } from "../events.ts";
import { QUOTAS_MAX } from "../limits.ts";
import type { ClusterState } from "../model.ts";
import { unlistedRoles } from "../policy.ts";
import { accepted, type Decision, dropped, rejected } from "./decision.ts";
import { offeredAmounts, selectQuotaRescinds } from "./quota-rescinds.ts";

type Amounts = ReadonlyMap<string, number>;
type Planned = ReadonlyMap<RoleName, Quota>;

/** Sets the quotas and rescinds conflicting offers. */
export function decideUpdateQuotas(state: ClusterState, { quotas, force }: UpdateQuotas): Decision {
  if (quotas.length === 0) return dropped();
  const unlisted = validateListedRoles(
    state,
    quotas.map(({ role }) => role),
  );
  if (unlisted !== null) return rejected("quota-refused", unlisted);
  const changes = changesOf(quotas);
  const plan = new QuotaPlan(state.allocator, changes);
  const error = validatePlan(plan) ?? (force ? null : validateConsumption(state, plan, changes));
  if (error !== null) return rejected("quota-refused", error);
  const capacityError = force ? null : validateCapacity(state, plan);
  if (capacityError !== null) return rejected("quota-beyond-capacity", capacityError);
  return accepted(updateEvents(state, plan, changes, quotas));
}

export function decideSetQuota(state: ClusterState, { role, guarantees, force }: SetQuota): Decision {
  if (isLimitedOrGuaranteed(state, role)) {
    return rejected("quota-refused", `Cannot set quota for role '${role}' which already has quota`);
  }
  const unlisted = validateListedRoles(state, [role]);
  if (unlisted !== null) return rejected("quota-refused", unlisted);
  const quotas = [{ role, quota: { guarantees, limits: guarantees } }];
  const changes = changesOf(quotas);
  const plan = new QuotaPlan(state.allocator, changes);
  const error = validatePlan(plan);
  if (error !== null) return rejected("quota-refused", error);
  if (!force && validateCapacity(state, plan) !== null)
    return rejected("quota-beyond-capacity", INSUFFICIENT_CAPACITY);
  return accepted(updateEvents(state, plan, changes, quotas));
}

const INSUFFICIENT_CAPACITY =
  "Not enough available cluster capacity to reasonably satisfy quota request; the force flag can be used to override this check";

export function decideRemoveQuota(state: ClusterState, role: RoleName): Decision {
  if (!state.allocator.quotas.has(role)) {
    return rejected("quota-refused", `Role '${role}' has no quota set`);
  }
  return accepted([{ kind: "QuotasUpdated", quotas: [{ role, quota: null }] }]);
}

function changesOf(quotas: UpdateQuotas["quotas"]): Planned {
  return new Map(
    quotas.map(({ role, quota }) => [
      role,
      { guarantees: new Map(quota.guarantees), limits: new Map(quota.limits) },
    ]),
  );
}

function updateEvents(
  state: ClusterState,
  plan: QuotaPlan,
  changes: Planned,
  quotas: readonly RoleQuota[],
): readonly Event[] {
  const offers = selectQuotaRescinds(state, plan, changes);
  const rescinded: readonly Event[] =
    offers.length === 0 ? [] : [{ kind: "OffersRescinded", cause: "quotas-updated", offers }];
  return [{ kind: "QuotasUpdated", quotas }, ...rescinded];
}

function isLimitedOrGuaranteed({ allocator }: ClusterState, role: RoleName): boolean {
  const quota = allocator.roles.get(role)?.quota ?? null;
  return quota !== null && quota.guarantees.size + quota.limits.size > 0;
}

function validatePlan(plan: QuotaPlan): string | null {
  return plan.size > QUOTAS_MAX
    ? `At most ${QUOTAS_MAX} roles can have a quota (QUOTAS_MAX): remove unused quotas`
    : plan.validate();
}

function validateListedRoles({ policy }: ClusterState, roles: readonly RoleName[]): string | null {
  const [unlisted] = unlistedRoles(policy, roles);
  return unlisted === undefined ? null : `Unknown role '${unlisted}'`;
}

/** Offers do not count as consumption, because conflicting offers are rescinded. */
function validateConsumption(state: ClusterState, plan: QuotaPlan, changes: Planned): string | null {
  const offered = offeredAmounts(state, new Set(changes.keys()));
  for (const [role, { limits }] of changes) {
    const consumed = plan.consumed(role);
    for (const [name, millis] of offered.get(role) ?? []) {
      consumed.set(name, (consumed.get(name) ?? 0) - millis);
    }
    if (![...limits].some(([name, limit]) => (consumed.get(name) ?? 0) > limit)) continue;
    const prefix = `Role '${role}' is already consuming '${formatAmounts(consumed)}'`;
    return `${prefix}; this exceeds the requested limits '${formatAmounts(limits)}' (${FORCE_HINT})`;
  }
  return null;
}

/** Returns an error if the change raises a resource's total guarantees above the cluster's capacity. */
function validateCapacity({ allocator }: ClusterState, plan: QuotaPlan): string | null {
  const before = new QuotaPlan(allocator, new Map()).guaranteed();
  const guaranteed = plan.guaranteed();
  const exceedsCapacity = [...guaranteed].some(
    ([name, millis]) => millis > (allocator.totals.get(name) ?? 0) && millis > (before.get(name) ?? 0),
  );
  if (!exceedsCapacity) return null;
  const sums = `total quota guarantees '${formatAmounts(guaranteed)}'`;
  const capacity = `cluster capacity '${formatAmounts(allocator.totals)}'`;
  return `${sums} exceed ${capacity} (${FORCE_HINT})`;
}

function formatAmounts(amounts: Amounts): string {
  return [...amounts]
    .filter(([, millis]) => millis > 0)
    .sort(([a], [b]) => compareText(a, b))
    .map(([name, millis]) => `${name}:${formatMillis(millis)}`)
    .join("; ");
}
