// Docker's defaults and limits for health checks.

/** The time from the end of one check to the start of the next. */
export const DOCKER_HEALTH_INTERVAL_MS_DEFAULT = 30_000;
/** How long a check may run before it fails. */
export const DOCKER_HEALTH_TIMEOUT_MS_DEFAULT = 30_000;
/** The interval during the start period. */
export const DOCKER_HEALTH_START_INTERVAL_MS_DEFAULT = 5_000;
/** The consecutive failures that make a container unhealthy. */
export const DOCKER_HEALTH_RETRIES_DEFAULT = 3;
/** The results that a container retains. */
export const DOCKER_HEALTH_RESULTS_MAX = 5;
/** The output that a result retains. */
export const DOCKER_HEALTH_OUTPUT_BYTES_MAX = 4_096;
/** How long a check's process may take to start. After that, the agent counts as unavailable. */
export const DOCKER_HEALTH_START_TIMEOUT_MS = 30_000;
