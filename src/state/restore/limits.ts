// Limits and waits after a restore.

/**
 * A restored cluster continues at the wall-clock time multiplied by these rates. No cluster counts that fast, so no number
 * is reused, even if one backup is restored twice.
 */
export const REVISIONS_PER_MS_MAX = 1_000;
export const IDS_PER_MS_MAX = 1;
/** A counter that is ahead of the wall clock, because the clock is wrong, advances by this much time instead. */
export const COUNTER_SKIP_MS = 24 * 3_600_000;
/** Offers resume this long after the last agent has reported, because the backup does not list the newer agents. */
export const RESTORE_SETTLE_MS = 10_000;
/** The time that frameworks have to subscribe after a restore, before their tasks are killed. */
export const RESTORED_FRAMEWORK_TIMEOUT_MS = 24 * 3_600_000;
/** The objects that could not be adopted and that the state names, per agent. */
export const UNADOPTED_LISTED_MAX = 10;
