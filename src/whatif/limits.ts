// The limits and constants of `tepui whatif`.

/** The events are held in memory. */
export const EVENTS_MAX = 5_000_000;

/** The number of pending tasks, oldest first, that are matched against one offer. */
export const TASKS_TRIED_PER_OFFER_MAX = 1_000;

/** The number of declined offers per framework and role that are used to estimate when a task was requested. */
export const DECLINES_RETAINED_MAX = 64;

/** A framework that never responded, and held an offer at least this long, is assumed to hold every offer. */
export const HOLDS_OFFERS_AFTER_MS = 10_000;

/** The filter of a framework that never declined in the recording. This is the Mesos default. */
export const REFUSE_MS_DEFAULT = 5_000;

/** The log entries between two progress reports, and the reports of one simulation. */
export const ENTRIES_PER_REPORT = 2_000;
export const PROGRESS_REPORTS = 100;

/** After this many batches of offers without a launch, an outside framework counts as idle. */
export const IDLE_RESPONSES_MAX = 20;

/** An idle outside framework holds no offers while the log has no entry for this long. */
export const PAUSE_MS_MIN = 3_600_000;

/** The number of waiting tasks that are simulated for one stated demand. */
export const WAITS_PER_DEMAND_MAX = 10_000;

/**
 * A task that leaves the stated demand for at most this long is still the same waiting task. Demand is dropped during
 * an election, and a statement can overtake the launch that it accounts for.
 */
export const DEMAND_GAP_MS_MAX = 10_000;

/** A task that is launched later than this after the first of its gang did not have to start with it. */
export const GANG_LAUNCH_MS_MAX = 10_000;

/** Demand that is withdrawn sooner than this is ignored, because a statement can also lag behind a launch. */
export const UNSERVED_WAIT_MS_MIN = 1_000;

/** From a kill to the end of the task, if the log has no kill of a similar task. */
export const STOP_MS_DEFAULT = 1_000;

/** When an outside framework tries again after the master has refused a launch. */
export const REFUSED_LAUNCH_RETRY_MS = 15_000;

/** The interval at which the reactivation of an agent is tried while its drain lasts longer than in the log. */
export const REACTIVATION_RETRY_MS = 1_000;

/** A task that is reported as lost this soon after its agent's registration was lost in a reboot. */
export const REBOOT_REPORT_MS_MAX = 10_000;

/** A smaller change between the wall clock and the cluster clock is not replayed. */
export const CLOCK_STEP_MS_MIN = 1_000;

/** The scheduling passes of one simulation that no change or known timeout causes, and their shortest interval. */
export const IDLE_PASSES_MAX = 3_000;
export const IDLE_PASS_MS_MIN = 1_000;

/** A simulation runs this much longer than the log, so that the launches of the last entries are not reported as waiting. */
export const OVERTIME_MS = 250;

/** A simulated run that starts within this time of its recorded start is on time. */
export const START_TOLERANCE_MS = 5_000;

/** A log with this many tasks is worth the start of a second thread. */
export const PARALLEL_TASKS_MIN = 1_000;

/** The agents that one `tepui whatif` can add. */
export const ADDED_AGENTS_MAX = 10_000;

/** The alternatives that the message about an unknown role or agent lists. */
export const KNOWN_NAMES_LISTED_MAX = 20;

/** The number of evenly spaced times at which shares are sampled for means and plots. */
export const SAMPLES_COUNT = 400;

/** Only the first offers of a run are compared with those of another run. */
export const OFFERS_COMPARED_MAX = 500_000;

/** A report lists only the first differences. */
export const DIFFERENCES_LISTED_MAX = 100;
