// Finds the roles whose offers no other framework may take. A guarantee that is not lent counts offered resources as
// consumed. A task that took them through an optimistic offer would be preempted at once, again and again.
import type { RoleName } from "../../kernel/ids.ts";
import { isInRoleSubtree } from "../../placement/resources/metadata.ts";
import { scalarOf } from "../../placement/resources/resources.ts";
import type { AllocatorState, OutstandingOffer } from "../model.ts";
import { consumedQuota } from "../quota/quota.ts";

/** Returns those of the `wanted` roles whose guarantee is not satisfied without their outstanding offers. */
export function protectedRoles(
  s: AllocatorState,
  wanted: Iterable<RoleName>,
  outstanding: readonly OutstandingOffer[],
): readonly RoleName[] {
  return [...wanted].filter((role) => {
    const entry = s.roles.get(role);
    if (entry?.quota == null) return false;
    const consumed = consumedQuota(entry);
    const offers = outstanding.filter(
      (offer) => offer.optimistic !== true && isInRoleSubtree(offer.role, role),
    );
    return [...entry.quota.guarantees].some(([name, guarantee]) => {
      const offered = offers.reduce((sum, { resources }) => sum + scalarOf(resources, name), 0);
      return (consumed.get(name) ?? 0) - offered < guarantee;
    });
  });
}
