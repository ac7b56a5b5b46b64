// The limits and constants of `tepui whatif`.

/** The events are held in memory and processed three times. */
export const EVENTS_MAX = 5_000_000;

/** The number of evenly spaced times at which shares are sampled for means and plots. */
export const SAMPLES_COUNT = 400;

/** The number of pending tasks, oldest first, that are matched against one offer. */
export const TASKS_TRIED_PER_OFFER_MAX = 1_000;

/** The number of declined offers per framework and role that are used to estimate when a task was requested. */
export const DECLINES_RETAINED_MAX = 64;

/** A framework that never responded, and held an offer at least this long, is assumed to hold every offer. */
export const HOLDS_OFFERS_AFTER_MS = 10_000;

/** The filter of a framework that never declined in the recording. This is the Mesos default. */
export const REFUSE_MS_DEFAULT = 5_000;

/** The number of entries or simulation steps between two progress reports. */
export const STEPS_PER_REPORT = 2_000;

/**
 * Allocation backs off after this many consecutive cycles in which all offers were declined and nothing else happened.
 */
export const IDLE_CYCLES_MAX = 20;

/** The initial backoff. Without it, a framework that declines without a filter would receive the same offer forever. */
export const IDLE_INTERVAL_MS = 60_000;

/** Caps the backoff at about two years. */
export const IDLE_DOUBLINGS_MAX = 20;

/** Only the first offers of a run are compared with those of another run. */
export const OFFERS_COMPARED_MAX = 500_000;

/** A report lists only the first differences. */
export const DIFFERENCES_LISTED_MAX = 100;

/** The number of waiting tasks that are simulated for one stated demand. */
export const WAITS_PER_DEMAND_MAX = 10_000;

/**
 * A task that leaves the stated demand for at most this long is still the same waiting task. Demand is dropped during
 * an election, and a statement can overtake the launch that it accounts for.
 */
export const DEMAND_GAP_MS_MAX = 10_000;

/** Demand that is withdrawn sooner than this is ignored, because a statement can also lag behind a launch. */
export const UNSERVED_WAIT_MS_MIN = 1_000;

/** The time that a simulated victim takes to terminate after it is killed. */
export const VICTIM_EXIT_MS = 1_000;

/** The interval between preemption passes, as on a master. */
export const PREEMPTION_PASS_MS = 100;

/** Passes continue for this long after a change. It exceeds the delays that the master puts before a preemption. */
export const PREEMPTION_IDLE_AFTER_MS = 6_000;
