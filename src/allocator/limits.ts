// The allocator's limits. `makeResources` returns a validation error for input that exceeds one.

/** In thousandths: 10^9 CPUs, or a petabyte of memory or disk, on one agent. */
export const SCALAR_MILLIS_MAX = 1_000_000_000_000;

/** The largest range end. One less than the largest safe integer, so that `end + 1` is exact. */
export const RANGE_END_MAX = Number.MAX_SAFE_INTEGER - 1;

/** Maximum ranges in one resource, after merging. */
export const RANGES_COUNT_MAX = 10_000;

/** Maximum items in one set. */
export const SET_ITEMS_COUNT_MAX = 10_000;

/** Maximum distinct resources (by name and metadata) in one agent, task or offer. */
export const RESOURCES_COUNT_MAX = 1_000;

/** Maximum length of a resource name or a set item. */
export const NAME_CHARACTERS_MAX = 255;

/** Maximum length of a `--resources` value. */
export const TEXT_CHARACTERS_MAX = 100_000;

/** Maximum filters per client and agent. Beyond that, the filter that expires first is dropped. */
export const FILTERS_PER_AGENT_COUNT_MAX = 16;

/** The default role weight of 1, in thousandths. */
export const WEIGHT_MILLIS_DEFAULT = 1_000;

/** In thousandths. */
export const WEIGHT_MILLIS_MAX = 1_000_000_000;

/** The default maximum number of allocations per cycle. */
export const OFFERS_PER_CYCLE_MAX = 100_000;

/**
 * A shared volume is no longer offered at SHARED_COPIES_OFFERED_MAX copies on an agent, and no task is launched on it
 * beyond SHARED_COPIES_MAX. This keeps the sum of all copies of the largest volume a safe integer.
 */
export const SHARED_COPIES_OFFERED_MAX = 2_000;
export const SHARED_COPIES_MAX = 4_000;

/** Maximum optimistic offers per cycle, in addition to regular offers. The longest-waiting clients are served first. */
export const OPTIMISTIC_OFFERS_PER_CYCLE_MAX = 1_000;

/** Maximum outstanding optimistic offers, plus one per waiting client. */
export const OPTIMISTIC_OFFERS_MAX = 20_000;

/**
 * The work budget of one slice, about 2 ms on 2026 hardware; the last agent may exceed it. Visiting an agent costs 1,
 * considering a client costs 1, and an allocation costs GRANT_WORK.
 */
export const WORK_PER_SLICE_MAX = 40_000;

/** The cost of making an allocation and re-sorting the affected client and roles. */
export const GRANT_WORK = 40;

/** The cost of considering a client for an optimistic offer, mostly for the filter lookup. */
export const OPTIMISTIC_CHECK_WORK = 4;

/**
 * Maximum slices per cycle that wait for constraint evaluation. After that, clients with unevaluated constraints are
 * skipped in this cycle.
 */
export const BEHIND_SLICES_MAX = 20;

/** Maximum new agents that one slice adds to the sorted agent list. */
export const NEW_AGENTS_PER_SLICE_MAX = 20_000;

/** With at least this many live clients, the initial sort gets a slice of its own. */
export const INITIAL_SORT_SLICE_CLIENTS_MIN = 1_000;
