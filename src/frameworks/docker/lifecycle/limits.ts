// Limits and timeouts of the containers' lifecycle. Durations are in milliseconds.

/** A container's name is also the name of its task and of its demand. */
export const CONTAINER_NAME_CHARACTERS_MAX = 255;
/** Time for an agent to report the exit, after the grace period. */
export const EXIT_TIMEOUT_MS = 15_000;
/** The same for a forced removal, which then removes the container anyway. */
export const FORCED_REMOVAL_TIMEOUT_MS = 5_000;
/** A SIGKILL goes directly to the agent. After this delay it is repeated through the master. */
export const KILL_FALLBACK_MS = 1_000;
/** How long a start waits for an offer when nothing is known to prevent one. */
export const UNEXPLAINED_WAIT_MS_MAX = 30_000;
/** Before another attempt to remove the layers on an agent that did not respond. */
export const LAYER_REMOVAL_RETRY_MS = 5_000;
