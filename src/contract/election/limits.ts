// The timing of a client's search for the leader. Milliseconds.

/** An exchange with a master that lasts longer makes its client ask the other masters. An election takes about as long. */
export const ASK_OTHERS_AFTER_MS = 500;
/** The time that a master of unknown term then has to show that it is alive. */
export const UNKNOWN_TERM_GRACE_MS = 500;
/** How long a master holds a request for the next leader. */
export const LEADER_HOLD_MS = 30_000;
export const LEADER_QUERY_TIMEOUT_MS = LEADER_HOLD_MS + 10_000;
/** The time between the starts of two such requests to one master. It doubles while they fail. */
export const LEADER_QUERY_INTERVAL_MS_MIN = 250;
export const LEADER_QUERY_INTERVAL_MS_MAX = 10_000;
/** How long a client prefers the other masters to one that it has abandoned. */
export const SILENT_MASTER_MS = 10_000;
