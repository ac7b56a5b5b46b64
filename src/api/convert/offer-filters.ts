// Parses FrameworkInfo.offer_filters: the minimum resources that a framework accepts in an offer, by role. As in Mesos,
// filters for roles that the framework does not have are validated and then ignored.
import { type MinAllocatable, toMillis } from "../../allocator/index.ts";
import type { FrameworkInfo, OfferFiltersMinAllocatableResources } from "../../contract/types.ts";
import { asId, type RoleName } from "../../kernel/ids.ts";
import type { FrameworkSpec } from "../../state/model.ts";

/** The smallest double that is not subnormal. */
const NORMAL_MIN = 2 ** -1022;

/** Returns Mesos' validation error, or null if the filters are valid. */
export function validateOfferFilters({ offer_filters = {} }: FrameworkInfo): string | null {
  for (const { min_allocatable_resources } of Object.values(offer_filters)) {
    for (const { quantities = {} } of min_allocatable_resources?.quantities ?? []) {
      const entries = Object.entries(quantities);
      if (entries.length === 0) return "Resource quantities must contain at least one quantity";
      for (const [name, { value }] of entries) {
        const error = validateQuantity(value);
        if (error !== null) return `Invalid resource quantity for '${name}': ${error}`;
      }
    }
  }
  return null;
}

/** Requires a valid FrameworkInfo. An empty list of quantities overrides the cluster's minimum with no minimum. */
export function minimumsOf({
  offer_filters = {},
}: Pick<FrameworkInfo, "offer_filters">): Pick<FrameworkSpec, "minimums"> {
  const minimums = Object.entries(offer_filters).flatMap(([role, { min_allocatable_resources }]) => {
    if (min_allocatable_resources === undefined) return [];
    return [{ role: asId<RoleName>(role), minimum: minimumOf(min_allocatable_resources) }];
  });
  return minimums.length === 0 ? {} : { minimums };
}

function minimumOf({ quantities = [] }: OfferFiltersMinAllocatableResources): MinAllocatable {
  return quantities.map((each) => {
    const amounts = Object.entries(each.quantities ?? {}).map(([name, { value }]) => {
      const millis = toMillis(value);
      return [name, millis.ok ? millis.value : Number.MAX_SAFE_INTEGER] as const;
    });
    return Object.fromEntries(amounts);
  });
}

function validateQuantity(value: number): string | null {
  if (Number.isNaN(value)) return "NaN not supported";
  if (!Number.isFinite(value)) return "Infinite values not supported";
  if (value !== 0 && Math.abs(value) < NORMAL_MIN) return "Subnormal values not supported";
  return value < 0 ? "Negative values not supported" : null;
}
