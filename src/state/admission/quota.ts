// Whether the quota limits of a role leave room for tasks that are larger than those they replace.
import {
  consumedQuota,
  isInRoleSubtree,
  type Resources,
  scalarOf,
  withAncestors,
} from "../../allocator/index.ts";
import type { RoleName } from "../../kernel/ids.ts";
import type { ClusterState } from "../model.ts";
import { limitsOf } from "../namespaces/share.ts";
import { formatAmount, type Launch } from "./fit.ts";

interface Holder {
  readonly role: RoleName;
  readonly resources: Resources;
}

/** Returns the reason for a refusal, or null. Offers do not count, because they can be rescinded. */
export function checkQuota(state: ClusterState, { tasks, replaced = [] }: Launch): string | null {
  for (const role of new Set(tasks.flatMap((task) => [...withAncestors(task.role)]))) {
    const entry = state.allocator.roles.get(role);
    const limits = limitsOf(state, role);
    if (entry === undefined || limits.size === 0) continue;
    const offers = [...state.offers.values()].filter(({ optimistic }) => optimistic !== true);
    for (const [name, limit] of limits) {
      const total = (holders: readonly Holder[]) =>
        holders
          .filter((holder) => isInRoleSubtree(holder.role, role))
          .reduce((millis, { resources }) => millis + scalarOf(resources, name), 0);
      const others = (consumedQuota(entry).get(name) ?? 0) - total(offers) - total(replaced);
      const [needed, left] = [total(tasks), Math.max(0, limit - others)];
      if (needed > left)
        return `The tasks need ${formatAmount(name, needed)}, and the quota of role ${role} leaves ${formatAmount(name, left)}`;
    }
  }
  return null;
}
