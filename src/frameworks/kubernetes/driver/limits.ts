// Bounds of the driver's work.

/** Calls in flight for the core's actions, so that a lost node's pods do not delay bindings. */
export const ACTIONS_IN_FLIGHT_MAX = 8;
/** In each interval, this many waiting pods get their reason from the masters. */
export const EXPLAIN_INTERVAL_MS = 2000;
export const EXPLAINED_PER_INTERVAL_MAX = 5;
/** A waiting pod's reason is refreshed at most this often. */
export const EXPLAIN_AGAIN_MS = 15_000;
