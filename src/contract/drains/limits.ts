// The bounds of a drain.

/** How long a drain waits for the tasks of a moved volume to run again. */
export const DRAIN_RESTART_WAIT_MS_MAX = 120_000;

/** How long a drain waits for the report that a Ceph volume without a problem is released. */
export const DRAIN_RELEASE_WAIT_MS_MAX = 300_000;

/** The names of batch tasks, or the reasons for a failure, that a drain records. */
export const DRAIN_NAMES_MAX = 5;

/** How often a drain checks what it waits for. */
export const DRAIN_POLL_MS = 250;

/** A dry run that is still checking volumes after this time responds with its progress. */
export const DRY_RUN_PROGRESS_MS = 3_000;

/** How long the leader keeps the progress of a dry run whose client has stopped asking. */
export const DRY_RUN_IDLE_MS_MAX = 10_000;

/** How long the drains of a new leader wait for the agents, without which every move would be refused. */
export const DRAIN_AGENTS_WAIT_MS_MAX = 30_000;

/** Of a drain's wait for batch tasks, its grace period, and its lead before a maintenance window. */
export const DRAIN_SECONDS_MAX = 1e9;

/** Of the deadline of an agent that leaves. */
export const LEAVE_MS_MAX = 86_400_000;
/** OpenStack cuts the power 60 seconds after it has asked for a shutdown. */
export const LEAVE_MS_DEFAULT = 50_000;
