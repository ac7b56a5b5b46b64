// Limits for checks. Each name includes its unit.

/** Minimum time from the end of one check to the start of the next, regardless of the task's interval. */
export const CHECK_INTERVAL_MS_MIN = 100;
/** A check that takes longer fails, even if the task sets no timeout. */
export const CHECK_TIMEOUT_MS_MAX = 3_600_000;
/**
 * Minimum time between the starts of two checks on an agent. Spreads out the checks of tasks that were launched
 * together.
 */
export const CHECK_GAP_MS = 2;
/** Maximum size of an HTTP check's response body that is read. The rest is discarded. */
export const CHECK_BODY_BYTES_MAX = 64 * 1024;
/**
 * A killed check or a refused connection may be caused by the task's exit. It counts as a failure only if the task is
 * still running after this delay.
 */
export const CHECK_FAILURE_DELAY_MS = 500;
/** Connect timeout for probing from the host. After it, the server is probed from inside its network namespace. */
export const CHECK_CONNECT_TIMEOUT_MS = 1_000;
/** Minimum time between two captures of a failing command's output. */
export const CHECK_OUTPUT_INTERVAL_MS = 10_000;
export const FAILING_CHECKS_TRACKED_MAX = 10_000;
