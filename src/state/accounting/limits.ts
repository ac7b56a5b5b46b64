// The bounds of the accounting ledger. They decide the content of snapshots, so changing one needs a new log format.

/** The shortest period of the ledger. */
export const HOUR_MS = 3_600_000;
/** The length of a day in UTC. */
export const DAY_MS = 24 * HOUR_MS;

/** The hours with usage that stay separate. Older ones are merged into days. */
export const ACCOUNTING_HOURS_KEPT = 49;
/** The days with usage that stay separate. Older ones are merged into months. */
export const ACCOUNTING_DAYS_KEPT = 62;
/** The months with usage that precede those days. Older ones are dropped. */
export const ACCOUNTING_MONTHS_KEPT = 12;
/** The workloads of one namespace in one period. The smallest further ones are summed by user. */
export const ACCOUNTING_WORKLOADS_MAX = 250;
/** The users of those further workloads. The smallest further ones are summed in one row. */
export const ACCOUNTING_USERS_MAX = 250;
/** The top-level roles without a namespace in one period. The smallest further ones are summed. */
export const ACCOUNTING_ROLES_MAX = 200;
/** A longer name of a workload or a user is truncated. */
export const ACCOUNTING_NAME_CHARACTERS_MAX = 256;

/** A longer gap before an election is taken for a wrong clock, and is not counted. */
export const ACCOUNTING_OUTAGE_MS_MAX = 31 * DAY_MS;
/** For this long after an outage, agents can report that a task ended during it. */
export const OUTAGE_CORRECTION_MS = 10 * 60_000;
/** An agent has sent its pending status updates this long after it has reconnected. */
export const PENDING_UPDATES_MS = 10_000;
/** The outages that are open to corrections. A further one makes them final. */
export const OPEN_OUTAGES_MAX = 8;
