// The delays of the quick cluster, in milliseconds.

/** From a launch to TASK_RUNNING. */
export const TASK_START_MS_DEFAULT = 50;

/** From an election to the registration of an agent, and to the subscription of a framework. */
export const AGENT_RECONNECT_MS = 300;
export const FRAMEWORK_RECONNECT_MS = 500;

/** The interval at which a move checks whether the volume's tasks have ended. */
export const MOVE_POLL_MS = 500;

/** A core's offer filter of this length lasts at least as long as the interval of the idle passes. */
export const LONG_FILTER_MS_MIN = 120_000;
