// A node starts in seconds on an idle machine, and in over a minute beside two other clusters on two cores. The timeouts
// allow for that, and stay below the five minutes after which Tepui tries a pod's nodes again.

export const WAIT_MS = 240_000;
/** The flag for kubectl and Helm. */
export const WAIT = `--timeout=${WAIT_MS / 1000}s`;
export const TEST_TIMEOUTS = { testTimeout: 3 * WAIT_MS, hookTimeout: 3 * WAIT_MS };
