// The least resources that an offer must have for a role's waiting runs. Without a minimum, the master offers what is left
// of an agent to every waiting role in turn, each time that a task ends there.
import { minOf } from "../../../../kernel/lists.ts";
import type { MinimumOffers } from "../../../runtime/core.ts";
import { MINIMUM_OFFERS_ROLES_MIN } from "../limits.ts";
import type { RunGroup } from "../model.ts";

const RESOURCES = ["cpus", "mem", "gpus"] as const;

export function minimumOffersOf(groups: readonly RunGroup[]): MinimumOffers {
  const byRole = Map.groupBy(groups, ({ task }) => task.role ?? "*");
  if (byRole.size < MINIMUM_OFFERS_ROLES_MIN) return {};
  return Object.fromEntries(
    [...byRole].flatMap(([role, own]) => {
      const amounts = RESOURCES.map(
        (name) => [name, minOf(own.map((group) => neededBy(group, name)))] as const,
      );
      const needed = amounts.filter(([, amount]) => amount > 0);
      return needed.length === 0 ? [] : [[role, [Object.fromEntries(needed)]]];
    }),
  );
}

/** A run with volumes learns of their state from any offer, and revocable resources are counted separately. */
function neededBy({ hasVolumes, runs: [run] }: RunGroup, name: (typeof RESOURCES)[number]): number {
  return hasVolumes || run?.work.revocable === true ? 0 : (run?.work[name] ?? 0);
}
