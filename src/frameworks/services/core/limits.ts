// Limits and timeouts of the services core.

/** Versions retained per run spec. Beyond this, the oldest unused version is deleted. */
export const VERSIONS_MAX = 50;

/** Deleted run specs whose version history is retained. Beyond this, the oldest are dropped. */
export const DELETED_SPECS_MAX = 1_000;

/** Range of automatically assigned service ports. The lowest free port is assigned first. */
export const SERVICE_PORT_MIN = 10_000;
export const SERVICE_PORT_MAX = 65_535;

/** The instances that a definition may ask for. */
export const SERVICE_INSTANCES_MAX = 100_000;
/** Queued instances of one run spec, and of one namespace. Further ones are created when these have been placed. */
export const QUEUED_INSTANCES_MAX = 10_000;
/** The same for all run specs outside of namespaces together. */
export const QUEUED_OUTSIDE_NAMESPACES_MAX = 100_000;

/** Offer filter duration while the launch queue is not empty. */
export const REFUSE_WAITING_SECONDS = 120;

/** After this many launches from one batch of offers, the remaining run specs wait for the next batch. */
export const LAUNCHES_PER_BATCH = 1_000;
/** The same for each offer of a large batch, whose unused offers are expensive to make again. */
export const LAUNCHES_PER_OFFER = 10;
/** When launches have used up a batch, the remaining run specs record at most this many rejections of its offers. */
export const REJECTIONS_PER_BATCH = 2_000;

/** If more run specs are queued, each is matched only to the offers for its role, and records no rejections of the others. */
export const LONG_QUEUE_SPECS = 20;

/** The convergence of run specs with more instances is paced. Together, they get this burst and then this rate. */
export const LARGE_SPEC_INSTANCES = 100;
export const CONVERGED_INSTANCES_AT_ONCE = 25_000;
export const CONVERGED_INSTANCES_PER_MS = 50;

/** The instances that all rolling updates start or stop at once. */
export const UPDATE_WINDOW = 128;
/** Each update may change this share of its instances in any case, and at least this many. */
export const UPDATE_WINDOW_SHARE_MIN = 0.1;
export const UPDATE_WINDOW_MIN = 16;
/** A start or a stop counts toward that for this long at most. */
export const CHANGE_COUNTED_MS = 3_000;
export const UPDATE_WINDOW_RETRY_MS = 500;

/** Unused offers retained per queued run spec: the latest one from each of this many agents. */
export const UNUSED_OFFERS_MAX = 20;

/** Offer filter duration while a queued instance waits for the agent of its named volume. */
export const REFUSE_VOLUME_SECONDS = 5;
/** Offer filter duration while it waits for an old instance to exit, or for the list of volumes. */
export const REFUSE_VOLUME_BUSY_SECONDS = 1;
/** Offer filter duration while the launch queue is empty. */
export const REFUSE_IDLE_SECONDS = 3_600;

/** Minimum interval between REVIVE calls. */
export const REVIVE_INTERVAL_MS_MIN = 500;

/** Revive again if instances are queued and no offer arrived for this long. Must exceed REFUSE_WAITING_SECONDS. */
export const OFFER_TIMEOUT_MS = 150_000;

/** Interval at which a task is reconciled until the master responds or its first status update arrives. */
export const LAUNCH_CONFIRM_TIMEOUT_MS = 30_000;

/** A kill is retried after the task's grace period plus this time. */
export const KILL_RETRY_MS = 10_000;

/** Mesos' default kill grace period. */
export const KILL_GRACE_SECONDS_DEFAULT = 3;

/** Docker's default grace period, for new services of the container type DOCKER. */
export const IMAGE_KILL_GRACE_SECONDS = 10;

/** How long an instance without checks must run before it counts as working: in an update to a new version, and otherwise. */
export const UPDATE_WATCH_MS = 10_000;
export const MIN_HEALTHY_MS = 2_000;

/** A new version is failing once its instances have exited this often on average, and its deployment is this old. */
export const FAILING_AFTER_EXITS = 3;
export const FAILING_AFTER_MS = 10_000;
/** The reason in the record of a deployment is cut to this length. */
export const OUTCOME_REASON_CHARACTERS_MAX = 1_000;

/** A stop that takes longer does not count toward a deployment's timeout. Recording each short one would add writes. */
export const SLOW_STOP_MS = 1_000;
/** How long an extra instance that the strategy has not asked for may be pending, before an old instance stops first. */
export const SURGE_WAIT_MS = 5_000;

/** How long the record of a started instance waits for the first result of its checks, so that one write has both. */
export const START_WRITE_DELAY_MS = 5_000;

/** After this many lost instances, further ones are replaced only once the records of these are persisted. */
export const REPAIR_WINDOW = 1_000;

/**
 * How long to request offers in order to destroy a removed instance's volumes. Afterwards they are destroyed whenever
 * they happen to be offered.
 */
export const ORPHANED_VOLUMES_MS_MAX = 300_000;

/** A crash loop is over when the restarted instance has run this many times as long as the crashed one, within these bounds. */
export const STABLE_UPTIME_FACTOR = 3;
export const STABLE_MS_MIN = 30_000;
export const STABLE_MS_MAX = 600_000;

/** The default shutdown delay of an app with Traefik labels. It covers polls 1 s apart and Traefik's 2 s throttle. */
export const TRAEFIK_SHUTDOWN_DELAY_SECONDS = 5;
/** The same for an app behind the ingress. It covers the stream of routes, and short requests that are in progress. */
export const INGRESS_SHUTDOWN_DELAY_SECONDS = 1;
/** The attempts of a restart policy with a window. An instance stores the time of each. */
export const WINDOW_ATTEMPTS_MAX = 1_000;
/** The shortest delay after the master refused a launch, whatever the definition's backoff. */
export const REFUSED_LAUNCH_DELAY_MS_MIN = 5_000;

/** How long replicas wait for the offer of a better agent. It covers two allocation intervals. */
export const SPREAD_WAIT_MS = 2_000;
/** An agent whose offer did not come in that time is not awaited for this long. */
export const SILENT_AGENT_MS = 60_000;
/** When a batch of offers has examined this many agents without an offer in vain, its remaining run specs wait. */
export const UNSUITABLE_AGENTS_READ_MAX = 20_000;
/** The replicas that a service's demand lists, because the log records each change of the list. */
export const STATED_REPLICAS_MAX = 200;
/** A run spec's moves are canceled if none of them has finished for this long. */
export const MOVE_TIMEOUT_MS = 600_000;

/** A use within this share of the target changes nothing. Like the other autoscaling values, it is Kubernetes' default. */
export const AUTOSCALING_TOLERANCE = 0.1;
/** One decision doubles the count at most, or adds this many instances if that is more. */
export const SCALE_UP_INSTANCES_MIN = 4;
export const STABILIZATION_SECONDS_DEFAULT = 300;
export const STABILIZATION_SECONDS_MAX = 3_600;
/** The decisions that `tepui why` shows. The timeline has all. */
export const AUTOSCALING_DECISIONS_MAX = 5;

/** How soon the check of a replacement is repeated while it is pending, and after a refusal. */
export const CHECK_PENDING_RETRY_MS = 500;
export const CHECK_REFUSED_RETRY_MS = 10_000;
/** The checks of replacements that one role has in flight. */
export const CHECKS_IN_FLIGHT_MAX = 16;
/** How long a request waits for checks before its change is accepted. The deployment then waits for them. */
export const CHECK_BEFORE_CHANGE_MS_MAX = 15_000;
/** The run specs of one deployment for which the reason of a hold is recorded. */
export const HELD_SPECS_RECORDED_MAX = 32;

/** A service remembers this many expunged instances more than its instance count. Older ones are killed if they return. */
export const EXPUNGED_SURPLUS_MAX = 16;

/** In a larger run spec, the kill of an outdated instance assumes that a replacement is missing, without counting. */
export const REPLACEMENTS_COUNTED_MAX = 100;
/** For this long after its instance on an agent has ended, a run spec for every agent states demand for that agent. */
export const VACANCY_MS_MAX = 300_000;

/** The agents of earlier failures that the diagnosis of a crash loop names. */
export const FAILURE_HOSTS_MAX = 5;

/** After it subscribes, the scheduler needs this long to learn whether the canaries are still healthy. */
export const PROMOTION_AFTER_FAILOVER_MS_MIN = 15_000;

/** How long a repair is pending before the update stops a new instance that is not ready. */
export const REPAIR_WAIT_MS = 10_000;
/** That wait grows by this factor with each consecutive failure of the old version. */
export const REPAIR_WAIT_FACTOR = 3;
/** An old instance that runs and is unhealthy counts as this many failures, because a restart takes long to disprove it. */
export const UNHEALTHY_REPAIR_FAILURES = 3;
/** The longest such wait. */
export const REPAIR_WAIT_MS_MAX = 1_800_000;

/** After this long, autoscaling resumes during an update, and a repair that is unhealthy is stopped. */
export const UPDATE_STALLED_MS = 300_000;

/** An instance that stays on a draining agent for this long is reported in the events. */
export const DRAIN_WAIT_REPORTED_MS = 30_000;

/** Each member has the names of all in its environment. */
export const MEMBERS_MAX = 100;
/** The masters refuse to set a volume aside while its task stops. */
export const SET_ASIDE_RETRY_MS = 1_000;

/** The releases that an application keeps. The versions of their services stay in the history. */
export const RELEASES_MAX = 10;
/** The applications whose parts were all deleted one by one. Beyond this, the oldest are forgotten. */
export const EMPTY_APPLICATIONS_MAX = 100;
/** The length of an application's path. */
export const APPLICATION_ID_CHARACTERS_MAX = 255;
/** The longest expiry of an application: a year. */
export const EXPIRY_SECONDS_MAX = 31_536_000;
/** How soon a release tries again to change its jobs or to delete its volumes. */
export const COMMIT_RETRY_MS = 1_000;
/** A version has kept crashing once its instances have crashed this often on average, without a recovery in between. */
export const CRASHES_OF_BAD_VERSION = 2;
