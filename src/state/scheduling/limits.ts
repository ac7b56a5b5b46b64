// Limits and timeouts of stated demand and preemption.

/** Requests in one REQUEST call. */
export const DEMANDS_MAX = 1_000;
/** The networks of one request, and its accepted roles. Each is checked for every agent. */
export const DEMAND_NAMES_MAX = 100;
/** Task id prefixes in all budgets of one REQUEST call, and budgets. */
export const BUDGET_PREFIXES_MAX = 20_000;
/** The encoded size of one REQUEST call, which the state retains. */
export const STATEMENT_BYTES_MAX = 2 * 1_024 * 1_024;
/** Characters in the name of a request. */
export const DEMAND_NAME_CHARACTERS_MAX = 1_024;

/** Preemptions in progress, in the cluster and for one namespace or else one framework and role. Further demand waits. */
export const PREEMPTIONS_MAX = 4_096;
export const PREEMPTIONS_PER_CLIENT_MAX = 1_024;
/** Preemptions that one pass starts. */
export const PREEMPTIONS_PER_PASS_MAX = 128;
/** Victim tasks after which a pass starts or enforces no further preemption. */
export const VICTIMS_PER_PASS_MAX = 1_000;

/** The work after which a pass ends, and the search for victims pauses. Reading one task is one unit. */
export const PASS_WORK_MAX = 25_000;
/** The agents whose sums are read for one unit of work. */
export const AGENTS_PER_WORK = 2;
/** The tasks whose priorities are read for one unit of work. They are read in sequence, without a lookup. */
export const PRIORITIES_PER_WORK = 8;
/** A framework with more tasks is searched agent by agent, because its priorities would take half of a pass. */
export const PRIORITIES_READ_MAX = 100_000;
/** The tasks that are read to find out whether a demand could ever start outside the reserves for GPUs. */
export const GPU_RESERVE_TASKS_READ_MAX = 2_000;
/** An agent's other tasks are checked first if one framework has more than this many on it. */
export const FEW_TASKS_MAX = 8;
/** The work of considering a task as a victim. */
export const CANDIDATE_WORK = 4;
/** A search that started nothing is repeated after one millisecond per this much work, within the bounds below. */
export const SEARCH_WORK_PER_PAUSE_MS = 50;
export const SEARCH_PAUSE_MS_MIN = 200;
export const SEARCH_PAUSE_MS_MAX = 1_000;
/** A step of the wall clock by this much starts a review. */
export const WALL_CLOCK_STEP_MS_MIN = 1_000;
/** With more waiting teams, or users of one team, their order is reviewed regularly. */
export const COMPARED_USERS_MAX = 128;
/** The least time between two reviews of the queue grows with its demands and with the agents, up to this limit. */
export const REVIEW_INTERVAL_MS_MAX = 10_000;
export const REVIEW_MS_PER_DEMAND = 200;
export const REVIEW_MS_PER_AGENT = 2;
/** The sizes of tasks for which the leader retains the agents with room. */
export const INDEXED_SIZES_MAX = 256;
/** An allocation cycle visits all agents if it could offer more than this many, or if the roles have more minimums. */
export const OFFERABLE_AGENTS_MAX = 128;

/** Fair share spares an attempt until it has run this many times as long as the earlier attempts together. */
export const LOST_WORK_FACTOR = 2;

/** How long a task that fits into unused resources is left to ordinary offers. */
export const ORDINARY_OFFER_WAIT_MS = 500;
/** How long a role gets only its sample of the agents, and how long if no agent has had room. Then it gets all offers. */
export const SAMPLE_MS = 5_000;
export const EMPTY_SAMPLE_MS = 500;
/** The samples in the cluster. Further roles get all offers. */
export const SAMPLES_MAX = 128;
/** The agents that a sample names. A role that names more gets all offers. */
export const SAMPLE_AGENT_IDS_MAX = 1_000;
/** The requests in the samples of one REVIVE, and the tasks of one sample, for which the master ranks the agents. */
export const SAMPLE_DEMANDS_MAX = 256;
export const SAMPLE_TASKS_MAX = 256;
/** A sample whose agents were not offered in time gets this many more for each request. */
export const SAMPLE_SPARE_AGENTS = 8;
/** A search that finds at most this many agents more than it has tasks ranks them without sorting the cluster. */
export const FEW_AGENTS_MAX = 8;
/** A launch adds its agent to the replicas of a demand only up to this many, so a framework cannot grow the state without a statement. */
export const LAUNCHED_REPLICAS_MAX = 256;
/** How long a replica waits for an agent that spreads it better, while that agent's room is in an offer. */
export const SPREAD_WAIT_MS = 2_000;
/** How long a preemption waits for its killed victims. */
export const VICTIM_STOP_TIMEOUT_MS = 300_000;
/** How long freed resources are held, and the interval at which they are offered again. */
export const HOLD_TIMEOUT_MS = 10_000;
export const HOLD_OFFER_INTERVAL_MS = 1_000;
/** The backoff doubles with each preemption that leads to no launch. */
export const PREEMPTION_BACKOFF_MS_MIN = 10_000;
export const PREEMPTION_BACKOFF_MS_MAX = 600_000;
export const STUCK_AGENTS_MAX = 16;

/** How long a demand avoids an agent on which it did not use a grant: two minutes, then an hour, then a day. */
export const UNUSED_GRANT_MS_MIN = 120_000;
export const UNUSED_GRANT_GROWTH = 30;
export const UNUSED_GRANT_MS_MAX = 24 * 3_600_000;
/** An unused grant is forgotten this long after that time. */
export const UNUSED_GRANT_MEMORY_MS = 3_600_000;
/** The unused grants of one framework. The oldest is forgotten. */
export const UNUSED_GRANTS_MAX = 2_000;
/** A grant counts as unused when its framework has disconnected after this many of its offers. */
export const GRANT_INTERRUPTIONS_MAX = 3;
/** When a gang may get the free resources of an agent that it avoids. The wait doubles with each unused grant. */
export const GANG_RETRY_MS_MIN = 20_000;
export const GANG_RETRY_MS_MAX = 1_800_000;

/** A task that fails this soon after its launch, or without ever running, is a failed launch. */
export const LAUNCH_FAILURE_WINDOW_MS = 60_000;
/** The backoff doubles with each failed launch, from PREEMPTION_BACKOFF_MS_MIN. It also delays the corrected version. */
export const LAUNCH_BACKOFF_MS_MAX = 300_000;
/** Failed launches are forgotten this long after their backoff has ended. */
export const LAUNCH_BACKOFF_RESET_MS = 600_000;
/** Backoffs after failed launches, in the cluster. The oldest is forgotten. */
export const LAUNCH_BACKOFFS_MAX = 4_096;

/** How long a framework must want offers without having sent REQUEST before its guarantee is reclaimed. */
export const FIRST_REQUEST_WAIT_MS = 2_000;
/** After an election, no preemption starts for this long while agents are missing, because they may have room. */
export const ELECTION_AGENT_WAIT_MS = 5_000;
/** After a disconnection or an election, holds wait this long for their framework to state its demand again. */
export const DISCONNECTED_HOLD_MS = 30_000;

// Limits and timeouts of the queue.

/** The tasks of one gang. They are launched from one batch of offers. */
export const GANG_TASKS_MAX = 500;
/** The kinds of tasks on every agent for which a new agent of a pool keeps room. */
export const ON_EVERY_AGENT_MAX = 64;
/** Holds for blocked demand, in the cluster. Further demand waits. */
export const HOLDS_MAX = 256;
/** Holds of one top-level role with its descendants. */
export const HOLDS_PER_TOP_ROLE_MAX = 16;
/** The demands that can keep another from getting a hold. Each costs a scan of the agents. */
export const RIVALS_MAX = 16;

/** Past usage counts half after this time. */
export const USAGE_HALF_LIFE_HOURS = 7 * 24;
/** Usage that differs by no more than this factor is similar. */
export const SIMILAR_USAGE_FACTOR = 2;
/** A holder keeps its place against older demand of users whose usage is this many times higher. */
export const NEWCOMER_USAGE_FACTOR = 100;
/** How much longer a demand must have waited to go before one with lower usage, and before one of its own size. */
export const SENIORITY_MS = 15 * 60_000;
export const SAME_SIZE_SENIORITY_MS = 14 * 24 * 3_600_000;
/** The demands that one pass considers for that. */
export const SENIORS_MAX = 64;
/** Tasks of users with lower or similar usage may delay a holder if they end before it has waited this long. */
export const HOLD_SLACK_MS = 12 * 3_600_000;
/** The front of the queue ends after this many demands that have found no room. A pass that skips demands still serves it. */
export const FRONT_MISSES_MAX = 8;
/** The demands that one allocation cycle compares with offers. It makes its further offers by DRF alone. */
export const CONTEST_CHECKS_MAX = 25_000;

/** A demand that has launched a task this recently is not blocked. */
export const PROGRESS_MS = 1_000;
/** A demand that has launched a task this recently still competes for its agents. */
export const RIVALRY_MS = 3_000;
/** An offer is left to its framework for this long, unless tasks are preempted on its agent. */
export const OFFER_RESPONSE_MS = 3_000;
/** That time if the room would only be granted to the same framework, which is slow and may be launching into it. */
export const OWN_OFFER_RESPONSE_MS = 30_000;
/** How long the first offer of a grant waits for that response. It must be made within HOLD_TIMEOUT_MS. */
export const OWN_OFFER_WAIT_MS = 9_000;
/** A demand that has fit into unused resources for this long without a launch counts as blocked. */
export const UNSERVED_MS_MAX = 30_000;

/** A backfilled task's time limit must end this long before the holder's start, which covers its launch. */
export const BACKFILL_MARGIN_MS = 5_000;
/** No task is stopped in favor of a launch on an agent whose maintenance begins within this time. */
export const MAINTENANCE_MARGIN_MS = 60_000;
/** A time limit that ends later than this counts as no limit. */
export const TIME_LIMIT_HORIZON_MS = 7 * 24 * 3_600_000;
/** A hold waits for a task without a time limit until the task has run this long, or half as long as the demand has waited. */
export const OPEN_ENDED_TIMEOUT_MS_MIN = 300_000;
/** After such a task has run this long, other work may use the hold. Tasks with at most this time limit may do so at once. */
export const IDLE_HOLD_MS_MAX = 300_000;
/** The users whom one hold remembers for such tasks. Beyond that, it admits no task without a time limit. */
export const BLOCKING_USERS_MAX = 64;
/** A hold that starts later than this, and later than its demand has waited, yields to roles below their fair share. */
export const DISTANT_START_MS = 3_600_000;

/** A time limit starts when the task runs, but at most this long after its launch. */
export const TASK_START_MS_MAX = 600_000;
/** The master leaves a task that has exceeded its time limit to its agent for this long. */
export const OVERRUN_MS = 10_000;
/** The tasks whose time limit one request extends. */
export const EXTENDED_TASKS_MAX = 10_000;
/** The grace period of a task that must leave held resources. */
export const EVICTION_GRACE_MS_MAX = 120_000;

/** The work of one forecast. One unit is about one agent considered for one demand, or one task read. */
export const FORECAST_WORK_MAX = 400_000;
/** A forecast covers as many demands as it can follow for this many steps. */
export const FORECAST_STEPS_MIN = 20;
/** The work of finding the reasons for one listing of the queue, in the same units. */
export const REASONS_WORK_MAX = 200_000;
/** The answers of one kind that a replica retains for its present state. */
export const SHARED_EXPLANATIONS_MAX = 1_000;
/** The work of one reason, apart from its agents and tasks. */
export const REASON_WORK = 100;

/** The master holds a task's dynamic ports only if fewer than this many would be left on the agent. */
export const SPARE_PORTS_MIN = 100;

/** How many agents with withdrawn GPUs the reason for a wait names. */
export const GPU_AGENTS_NAMED_MAX = 3;

/** The work for the plan of one drain: about one unit for each agent and instance. */
export const PLANNED_MOVES_WORK_MAX = 1_000_000;

/** The tasks that one response reads to name the holders of a resource. */
export const HOLDER_TASKS_READ_MAX = 20_000;
