// The timeouts and bounds of the leader's decisions about the sizes of pools.

const MINUTE_MS = 60_000;

/** The leader plans this often while the cluster changes. */
export const SIZING_INTERVAL_MS = 2_000;
/** While nothing changes and no machine is on its way in or out. */
export const SIZING_IDLE_INTERVAL_MS = MINUTE_MS;
/** After an election, agents and frameworks need this time to connect and to state their demand again. */
export const SIZING_ELECTION_PAUSE_MS = 15_000;
/** A new agent needs this time to join the network and to report what it supports. */
export const MACHINE_SETTLE_MS = 15_000;
/** An order is canceled if neither it nor an earlier one advances for this long. That exceeds the longest `--program-timeout`. */
export const MACHINE_CREATE_MS_MAX: number = 15 * MINUTE_MS;
/** A machine that has not joined after this time is deleted. */
export const MACHINE_BOOT_MS_DEFAULT: number = 10 * MINUTE_MS;
/** A closed machine is drained this long after its last job. */
export const MACHINE_IDLE_MS_DEFAULT = MINUTE_MS;
/** A machine with services stays open this long. */
export const MACHINE_WITH_SERVICES_OPEN_MS_MIN: number = 10 * MINUTE_MS;
/** Each failed drain doubles the time for which a machine stays open, up to this. */
export const MACHINE_DRAIN_RETRY_MS_MAX: number = 240 * MINUTE_MS;
/** A drain that takes longer is canceled. */
export const MACHINE_DRAIN_MS_MAX: number = 30 * MINUTE_MS;
/** A closed machine becomes a problem after this time, if a job there has no time limit. */
export const MACHINE_CLOSED_PROBLEM_MS: number = 24 * 60 * MINUTE_MS;
/** A machine without a connected agent no longer counts toward the maximum once all lists have omitted it for this long. */
export const MACHINE_UNLISTED_MS: number = 2 * MINUTE_MS;
/** A machine whose creation has failed may still appear, so it counts toward the maximum for this long. */
export const MACHINE_UNCONFIRMED_MS = MINUTE_MS;
/** The wait after the first failure to get a machine. Each further failure doubles it. */
export const POOL_BACKOFF_MS_MIN = MINUTE_MS;
/** The longest wait after a failure to get a machine. */
export const POOL_BACKOFF_MS_MAX: number = 15 * MINUTE_MS;
/** An order or a failure that is older becomes a problem. */
export const POOL_PROBLEM_MS: number = 2 * MINUTE_MS;
/** Of one pool in one decision. */
export const MACHINE_CHANGES_MAX = 200;
/** The demands that a pool remembers as beyond its machines. */
export const UNHELPED_DEMANDS_MAX = 100;
/** The agents that one plan examines for the waiting tasks, and again for the tasks of the machines to close. */
export const PACKING_WORK_MAX = 100_000;
/** The size of a disk that the pool's `machine` does not state, until a machine has joined. */
export const ASSUMED_DISK_MB = 1_000_000;
/** `pool run` counts as stopped after this time without a report. */
export const RUNNER_SILENCE_MS = 30_000;
/** `pool run` takes an order within this time, which includes one list of the machines. */
export const ORDER_WAIT_MS = 30_000;
