// Limits and timeouts of the framework runtime.

/** Keys in one store change; below the store's own limit. One change is in flight at a time, so its size limits the throughput. */
export const CHANGE_KEYS_MAX = 3_600;
/** The redacted form of a value. It must fit into one store change with the value and the rest of its group. */
export const REDACTED_CHARACTERS_MAX = 200_000;
/** Characters in one store change; below the store's own limit. */
export const CHANGE_CHARACTERS_MAX = 1_900_000;
/** Between two probes of the leader. Milliseconds. */
export const LEASE_PROBE_INTERVAL_MS = 500;
/** The lease is challenged if a probe takes longer. Milliseconds. */
export const LEASE_PROBE_TIMEOUT_MS = 5_000;
/** Time for the leader to clear a challenge. Milliseconds. */
export const CHALLENGE_TIMEOUT_MS = 3_000;
/** The same, if the leader's address refuses connections. Milliseconds. */
export const CHALLENGE_REFUSED_TIMEOUT_MS = 500;
/** A challenge is extended by this multiple of the masters' or the leader's response time, up to this many milliseconds. */
export const CHALLENGE_DELAY_FACTOR = 4;
export const CHALLENGE_EXTENSION_MS_MAX = 30_000;
/** How long a slow response of the leader to a probe extends challenges. Milliseconds. */
export const SLOW_PROBE_MEMORY_MS = 60_000;
/** Between two challenges of a leader that is alive but unreachable from this process. Milliseconds. */
export const CHALLENGE_INTERVAL_MS = 30_000;
/** Before a retry after a store error. Milliseconds. */
export const STORE_RETRY_MS = 500;
/** Between two checks whether a full store has space again. Milliseconds. */
export const STORE_RECHECK_MS = 1_000;
/** The share of a crowded namespace's history that is removed at once, which keeps it below its limit for a while. */
export const HISTORY_PRUNED_SHARE = 0.25;
/** Between two checks whether history must give way, unless a request needs room. Milliseconds. */
export const HISTORY_PRUNE_INTERVAL_MS = 10_000;
/** Head start for the other processes after the leader abdicates. Milliseconds. */
export const ABDICATION_PAUSE_MS = 1_000;
/** Before a failed framework is restarted under the same lease. Milliseconds. */
export const RESTART_DELAY_MS = 1_000;
/** The same, for a framework that keeps failing. */
export const RESTART_DELAY_MS_MAX = 10_000;
/** An input or object is set aside after this many exceptions within FAILURE_MEMORY_MS. */
export const FAILURES_BEFORE_SET_ASIDE = 3;
/** Also how long the problem list shows an exception. Milliseconds. */
export const FAILURE_MEMORY_MS = 600_000;
/** Shorter, because any long outage of the masters fails a write, and needs no attention afterwards. */
export const FAILED_WRITE_LISTED_MS = 30_000;
/** Names that one framework sets aside. Further ones keep failing. */
export const SET_ASIDE_MAX = 100;
/** With unreadable records of more owners, the cause is probably the process, so the whole framework is suspended. */
export const QUARANTINED_OWNERS_MAX = 10;
/** The unreadable records of one store that are listed as problems. The others follow as these are repaired. */
export const UNREADABLE_LISTED_MAX = 20;
/** The stored part of a failure's name and message. */
export const FAULT_CHARACTERS_MAX = 500;
/** The filter for offers that are set aside. */
export const SET_ASIDE_REFUSE_SECONDS = 60;
/** The average cost of checking a core's invariants. */
export const CHECKED_RECORDS_PER_STEP = 4;
/** A core's timer fires at least this often, because setTimeout cannot wait for a month. Milliseconds. */
export const TIMER_MS_MAX = 86_400_000;
/** For releasing the lease at shutdown. Milliseconds. */
export const RELEASE_TIMEOUT_MS = 3_000;
/** For stopping the frameworks at shutdown. Milliseconds. */
export const STOP_TIMEOUT_MS = 1_000;
/** Short, because requests to the services API wait for the list of namespaces. */
export const NAMESPACES_TIMEOUT_MS = 2_000;
/** Two clocks that differ by less count as equal. Milliseconds. */
export const CLOCK_SKEW_MS_MIN = 1_000;
/** After a restore, a framework waits this long for the backup's agents before it starts. Milliseconds. */
export const AGENTS_RETURN_MS_MAX = 60_000;
/** Between two checks for those agents. Milliseconds. */
export const AGENTS_RETURN_POLL_MS = 500;
/** Between two checks whether an orphan's owner has been defined again. Milliseconds. */
export const ORPHAN_RETRY_MS = 1_000;
/** Between two requests for the agents' addresses. The response grows with the cluster, and so does the interval. */
export const AGENT_ADDRESSES_POLL_MS_MIN = 5_000;
export const AGENT_ADDRESSES_POLL_MS_PER_AGENT = 20;

/** After this time, a call that controls offers and has had no effect counts as lost. Milliseconds. */
export const CALL_EFFECT_MS = 1_000;
/** The filter for an offer whose ACCEPT the master has refused. Seconds. */
export const REFUSED_ACCEPT_SECONDS = 1;
/** Interval at which all tasks are reconciled. Milliseconds. */
export const RECONCILE_ALL_INTERVAL_MS = 600_000;
/** Tasks in one RECONCILE call. */
export const RECONCILE_TASKS_MAX = 1_000;
/** Between two checks for the tasks that an implicit reconciliation has not reported. Milliseconds. */
export const UNREPORTED_CHECK_MS = 1_000;
/** With fewer responses between two checks, the implicit reconciliation counts as finished or lost. */
export const UNREPORTED_PROGRESS_MIN = 100;
/** The tasks that each check then reconciles explicitly. */
export const UNREPORTED_TASKS_PER_CHECK = 5_000;
/** Interval at which a framework compares its claims with its work, in case an update has failed. */
export const CLAIMS_SYNC_MS = 5_000;
/** Workloads whose claims are recorded in one store change. */
export const CLAIMS_PER_CHANGE_MAX = 20;

/** A sample asks for this many agents of each zone, until the master has ranked them. A role with more waiting tasks than the maximum asks for all. */
export const SAMPLE_OFFERS_MIN = 16;
export const SAMPLE_OFFERS_MAX = 128;
/** A role that keeps getting new work, and never runs out of it, asks for all offers after this time. Milliseconds. */
export const RESAMPLING_MS_MAX = 3_000;
/** A role with more waiting services, runs or containers asks for all offers. */
export const SAMPLED_WORKLOADS_MAX = 64;
