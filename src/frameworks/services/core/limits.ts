// Every bound and wait of the services' core, in one place.

/** Versions of one app or pod that are remembered; the oldest that nothing runs is forgotten. */
export const VERSIONS_MAX = 50;

/** Versions of what was deleted, of all apps and pods together, are there again when its id is: the oldest are forgotten. */
export const DELETED_SPECS_MAX = 1_000;

/** Service ports are given out from here to SERVICE_PORT_MAX, the lowest free one first. */
export const SERVICE_PORT_MIN = 10_000;
export const SERVICE_PORT_MAX = 65_535;

/** Seconds that the rest of an offer is refused while something waits that it has no room for. */
export const REFUSE_WAITING_SECONDS = 120;

/** The same for agents that will be taken out: nobody says when that is called off. */
export const REFUSE_LEAVING_SECONDS = 10;

/** Offers that did not do are remembered for each app or pod that waits: the newest of this many agents. */
export const UNUSED_OFFERS_MAX = 20;

/** Seconds that an offer is refused when nothing waits. */
export const REFUSE_IDLE_SECONDS = 3_600;

/** Offers are asked for again at most this often. */
export const REVIVE_INTERVAL_MS_MIN = 500;

/** Something waits, and no offer has come for so long: they are asked for again. Longer than offers are refused meanwhile. */
export const OFFER_SILENCE_MS_MAX = 150_000;

/** A task that was launched and not heard of is asked for after this time, and each time it has passed again. */
export const LAUNCH_SILENCE_MS_MAX = 30_000;

/** A task that was told to end is told again after its grace period and this. */
export const KILL_RETRY_MS = 10_000;

/** Grace of a task that names none: Mesos' default. */
export const KILL_GRACE_SECONDS_DEFAULT = 3;

/** An instance of a new version without checks has to run for so long before old ones end. */
export const PROOF_MS = 2_000;

/** All tasks are asked for this often. */
export const RECONCILE_INTERVAL_MS = 600_000;

/** Tasks in one RECONCILE. */
export const RECONCILE_TASKS_MAX = 1_000;

/** Entries that the keeper is given at once: as many keys as one change of the store holds. */
export const ENTRIES_AT_ONCE_MAX = 1_000;

/** Offers are taken for the volumes of an instance that is gone for this long; later they are found when there is one anyway. */
export const LITTER_MS_MAX = 300_000;

/** Longest sleep: timers of some clocks end at once beyond 2^31 ms. Waking up early is harmless. */
export const TIMER_MS_MAX = 86_400_000;

/** A crash loop is over when the restarted instance has run this many times as long as the crashed one, within these bounds. */
export const STABLE_UPTIME_FACTOR = 3;
export const STABLE_MS_MIN = 30_000;
export const STABLE_MS_MAX = 600_000;
