// Checks quota limits. After an allocation, the offered and used resources of each role, including its descendants, are
// within its limit and those of its ancestors. Existing usage may exceed a limit, after a forced quota update or when
// an agent returns with tasks; then no more of that resource is offered.
import { quotaCharges } from "../../src/allocator/index.ts";
import { consumedQuota } from "../../src/allocator/quota/quota.ts";
import type { HistoryEntry } from "../../src/master/types.ts";
import type { ClusterState } from "../../src/state/model.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("quota-limits");

/**
 * @param state the state after the entry; checked only if the entry's last event made offers
 * @param moving the thousandths by which a move lets the role exceed its limit
 */
export function checkQuotaLimits(
  { allocator }: ClusterState,
  { index, events }: HistoryEntry,
  moving: (role: string) => number = () => 0,
): void {
  const last = events.at(-1);
  if (last?.kind !== "OffersMade") return;
  for (const { id, role, resources } of last.offers) {
    for (const charge of quotaCharges(role, resources)) {
      const entry = allocator.roles.get(charge.role);
      const limit = entry?.quota?.limits.get(charge.name);
      if (entry === undefined || limit === undefined) continue;
      const consumed = consumedQuota(entry).get(charge.name) ?? 0;
      check(
        consumed <= limit || consumed <= limit + moving(charge.role),
        "a role is offered more than its limit",
        () => ({
          index,
          id,
          ...charge,
          consumed,
          limit,
        }),
      );
    }
  }
}
