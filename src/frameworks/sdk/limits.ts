// Every bound of the SDK, with its unit.

/** First wait before a new attempt to subscribe, with jitter: short, for an election takes a few hundred. Milliseconds. */
export const BACKOFF_MS_MIN = 50;
/** The waits of each round through the masters are so much longer than those of the one before. */
export const BACKOFF_FACTOR = 1.5;
/** Longest wait between attempts. Milliseconds. */
export const BACKOFF_MS_MAX = 5_000;
/** A stream that is silent for so many heartbeat intervals is dead. */
export const HEARTBEATS_MISSED_MAX = 3;
/** A master that has not answered a request by then is given up. Milliseconds. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** A master whose machine has not accepted the connection by then is given up. Milliseconds. */
export const CONNECT_TIMEOUT_MS = 4_000;
/** TCP probes a stream that has been idle for this long, and ends it about 10 s later if the master's machine is down. Milliseconds. */
export const STREAM_KEEPALIVE_MS = 2_000;
/** The timeout of a call to the master that serves our stream: it is there, and may be busy. Milliseconds. */
export const CALL_TIMEOUT_MS = 60_000;
/** Calls on their way; more wait. Each lasts until its commit, so that on a busy machine few at once would be few a second. */
export const CALLS_AT_ONCE_MAX = 64;
/** The same for acknowledgements, which share a connection. */
export const ACKNOWLEDGEMENTS_AT_ONCE_MAX = 1_000;
/** An answer whose body has not ended by then is cut there. Milliseconds. */
export const ANSWER_BODY_TIMEOUT_MS = 10_000;
/** Redirects followed in a row before the SDK backs off. */
export const REDIRECTS_MAX = 5;
/** Longest event taken from a master. Bytes. */
export const EVENT_BYTES_MAX = 64 * 1024 * 1024;
/** Body of an answer to a call that is kept for the error text. Bytes. */
export const ANSWER_BYTES_MAX = 64 * 1024;
/** How often tasks of unknown fate are asked about until each is answered. Milliseconds. */
export const RECONCILE_INTERVAL_MS = 1_000;
/** Launches refused one after the other before the whole run fails: the tasks are such that no master takes them. */
export const LAUNCH_REFUSALS_MAX = 3;
/** Offers that nothing fits are declined for so long; REVIVE clears it. Seconds. */
export const DECLINE_SECONDS = 300;
/** Launches of one task that may be lost on their way without counting as attempts. */
export const LOST_LAUNCHES_MAX = 20;
/** Tasks that have to be launched anew within this time share one REVIVE. Milliseconds. */
export const REVIVE_GAP_MS = 20;
/** After this time without an offer taken, an answer to an offer or a master found it is said what is the matter. Milliseconds. */
export const SILENT_WAIT_MS_MAX = 10_000;
/** A teardown that finds no leader is tried again for so long. Milliseconds. */
export const TEARDOWN_MS_MAX = 20_000;

/** A call of a store waits so long for a leader that answers it, unless it is told otherwise. Milliseconds. */
export const STORE_PATIENCE_MS = 60_000;
/** An answer about a store that stops for so long is broken off: to a watch masters say something every 15 s. Milliseconds. */
export const STORE_SILENCE_MS_MAX = 45_000;
/** What a watch has told and nobody has read; with more it is broken off and goes on later. Characters. */
export const STORE_UNREAD_CHARACTERS_MAX = 64 * 1024 * 1024;

/** Tasks that `runTasks` launches by one ACCEPT: masters take bodies of 8 MiB. */
export const TASKS_PER_ACCEPT_MAX = 1_000;
