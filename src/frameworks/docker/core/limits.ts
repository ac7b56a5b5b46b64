// The limits and timeouts of the Docker framework's core. Durations are in milliseconds.

/** Containers in one namespace, running or not. */
export const DOCKER_CONTAINERS_MAX = 10_000;
/** The runs of a container whose logs stay readable. */
export const RUNS_RETAINED_MAX = 20;
/** A step's writes must fit into one store transaction. */
export const LAUNCHES_PER_STEP_MAX = 200;
/** Overdue containers handled per step, for the same reason. */
export const CHECKS_PER_STEP_MAX = 200;
/** A start fails after this many consecutive launches that never reached an agent. */
export const LOST_LAUNCHES_MAX = 10;
/** The interval at which unconfirmed launches and kills, and unreachable tasks, are reconciled. */
export const RECONCILE_INTERVAL_MS = 5_000;
/** A container that has waited this long for its agent's offer asks the master about the agent. */
export const WAIT_CHECK_MS_MIN = 500;
/** The interval between such checks grows to this. */
export const WAIT_CHECK_MS_MAX = 30_000;
/** A start that fits nowhere fails after this time, unless other waiting containers are being placed. */
export const PLACEMENT_WAIT_MS = 3_000;
/** The filter duration for offers that a start cannot use. Seconds. */
export const DECLINE_SECONDS = 1;
/** The same while only restart policies wait, which can last for days. Seconds. */
export const DECLINE_RESTART_SECONDS = 5;
/** Docker's restart delay doubles from the minimum to the maximum. */
export const RESTART_DELAY_MS_MIN = 100;
export const RESTART_DELAY_MS_MAX = 60_000;
/** A run that lasts this long resets the restart delay. */
export const RESTART_DELAY_RESET_MS = 10_000;
/** Before a start that the masters refused at a limit of its namespace is repeated. */
export const NAMESPACE_LIMIT_RETRY_MS = 5_000;
/** The wait after a launch whose GPU was withdrawn, in which the agent reduces its offer. */
export const GPU_RETRY_MS = 2_000;
