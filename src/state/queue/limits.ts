// Limits and timeouts of the queue.

/** The tasks of one gang. They are launched from one batch of offers. */
export const GANG_TASKS_MAX = 500;
/** Holds for blocked demand, in the cluster. Further demand waits. */
export const HOLDS_MAX = 256;
/** Holds of one top-level role with its descendants. */
export const HOLDS_PER_TOP_ROLE_MAX = 16;
/** The demands that can keep another from getting a hold. Each costs a scan of the agents. */
export const RIVALS_MAX = 16;

/** A demand that has launched a task this recently is not blocked. */
export const PROGRESS_MS = 1_000;
/** A demand that has launched a task this recently still competes for its agents. */
export const RIVALRY_MS = 3_000;
/** An offer is left to its framework for this long, unless tasks are preempted on its agent. */
export const OFFER_RESPONSE_MS = 3_000;
/** A demand that has fit into unused resources for this long without a launch counts as blocked. */
export const UNSERVED_MS_MAX = 60_000;

/** A backfilled task's time limit must end this long before the holder's start, which covers its launch. */
export const BACKFILL_MARGIN_MS = 5_000;
/** A time limit that ends later than this counts as no limit. */
export const TIME_LIMIT_HORIZON_MS = 7 * 24 * 3_600_000;
/** A hold waits for a task without a time limit until the task has run this long, or half as long as the demand has waited. */
export const OPEN_ENDED_TIMEOUT_MS_MIN = 300_000;
/** A hold that starts later than this, and later than its demand has waited, yields to roles below their fair share. */
export const DISTANT_START_MS = 3_600_000;

/** A time limit starts when the task runs, but at most this long after its launch. */
export const TASK_START_MS_MAX = 600_000;
/** The master leaves a task that has exceeded its time limit to its agent for this long. */
export const OVERRUN_MS = 10_000;
/** The grace period of a task that must leave held resources. */
export const EVICTION_GRACE_MS_MAX = 120_000;

/** The work of one forecast. One unit is about one agent considered for one demand, or one task read. */
export const FORECAST_WORK_MAX = 400_000;
/** A forecast covers as many demands as it can follow for this many steps. */
export const FORECAST_STEPS_MIN = 20;
/** The work of finding the reasons for one listing of the queue, in the same units. */
export const REASONS_WORK_MAX = 200_000;
/** The work of one reason, apart from its agents and tasks. */
export const REASON_WORK = 100;
