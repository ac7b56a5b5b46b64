// The limits of forks.

/** How many log entries a fork reads on each side of its moment, to learn how tasks behaved. */
export const FORK_ENTRIES_MAX = 200_000;

/** How long the scheduler that replays a framework waits after a failed call, or after an offer that it cannot use. */
export const REPLAY_RETRY_MS = 1_000;

/** How much later than the end of a task's process the log may record it. */
export const RUN_TIME_ERROR_MS_MAX = 2_000;

/** How far a fork may move forward, to include the launches that were on their way to the masters. */
export const LAUNCH_IN_FLIGHT_MS_MAX = 1_000;
