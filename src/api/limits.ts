// Every bound of the api, with its unit. What exceeds one is refused or cut off with a line in the log; nothing that a
// client sends or fails to read makes a queue grow without end (invariant 4 of the design).

/** A larger request body is a 413; Mesos itself has no bound. Bytes. */
export const REQUEST_BODY_BYTES_MAX = 8 * 1024 * 1024;
/**
 * What a call leaves in the log must fit into one entry, however compact its encoding was: a command that packs to more
 * than this is a 413. An ACCEPT has room for 9,000 small tasks. A quarter of raft's ENTRY_BYTES_MAX. Bytes.
 */
export const COMMAND_BYTES_MAX = 2 * 1024 * 1024;
/** The values of all secrets of one task or task group. Bytes. */
export const LAUNCH_SECRETS_BYTES_MAX = 2 * 1024 * 1024;
/** Commands out of a body up to this size are small enough without being measured. Bytes. */
export const UNMEASURED_BODY_BYTES_MAX = 64 * 1024;
/** A larger status update of an agent loses its data and labels, and its text is cut. Bytes. */
export const STATUS_BYTES_MAX = 1024 * 1024;
/** What is left of the text then. */
export const STATUS_TEXT_CHARACTERS_MAX = 64 * 1024;
/** HTTP connections, idle ones too, which stay open. Further ones get a 503. */
export const CONNECTIONS_MAX = 60_000;

/** Between two HEARTBEAT events of a stream. Milliseconds. */
export const HEARTBEAT_INTERVAL_MS = 15_000;
/** So many an operator's stream gets in a row while its master does not keep up with a leader: one may meet an election. */
export const STALE_HEARTBEATS_MAX = 1;
/**
 * What a stream's reader may be behind, besides the stream's first record and answers to RECONCILE; then it is dropped. A framework
 * that starts 100,000 tasks at once is told of each of them. Bytes.
 */
export const STREAM_UNSENT_BYTES_MAX = 128 * 1024 * 1024;
/**
 * What all who read streams and long answers together may be behind, beside the longest of these answers; what several
 * wait for counts once. Then those who have read nothing for the longest time are cut off. Bytes.
 */
export const ALL_UNSENT_BYTES_MAX = 256 * 1024 * 1024;
/** Longer answers are sent in pieces, as their reader takes them. Bytes. */
export const LONG_BODY_BYTES = 64 * 1024;
/** What one reader is sent in a turn of the loop, unless one piece is longer. Bytes. */
export const SEND_WINDOW_BYTES = 256 * 1024;
/** What all readers of more than a little are sent in a turn together. Bytes. */
export const TURN_BYTES_MAX = 1024 * 1024;
/** How long the end of a stream waits for a reader that does not read; then the connection is cut. Milliseconds. */
export const STREAM_ENDING_MS_MAX = 10_000;
/** Subscriptions of frameworks, bound or waiting for their commit; a further SUBSCRIBE is a 503. */
export const FRAMEWORK_STREAMS_MAX = 20_000;
/** Subscribers of the operator API; a further one closes the oldest. */
export const OPERATOR_STREAMS_MAX = 1_000;

/** Streams that tell of changes of stores; a further one is a 503. */
export const STORE_WATCHERS_MAX = 10_000;

/** Work of one turn on answers about the whole cluster, and what is left to the rest of the work after it. Milliseconds. */
export const ANSWER_SLICE_MS = 2;
export const ANSWER_REST_MS = 2;
/**
 * With fewer agents and tasks the thread that leads builds answers about all of them itself: that takes it a few milliseconds,
 * and another thread that follows the log takes memory.
 */
export const LISTS_ELSEWHERE_OBJECTS_MIN = 2_000;
/** Answers keep encoded lists in pages of about that many bytes; one in which less is left is put together with the next. */
export const PAGE_BYTES = 64 * 1024;
export const PAGE_BYTES_MIN = 16 * 1024;
/** What answers have encoded is kept for the next ones so long after it was asked for last. Milliseconds. */
export const PAGES_KEPT_MS = 60_000;

/** Between two pings of an agent. Milliseconds. */
export const AGENT_PING_INTERVAL_MS = 5_000;
/** Pings without a pong after which the master closes the connection. That ends no task: the agent has time to reconnect. */
export const AGENT_PINGS_MISSED_MAX = 4;
/**
 * A master of which an agent has heard nothing for so long is dead for it. Milliseconds. A leader whose machine has lost
 * power ends no connection: its agents have to find the next one well before that one gives them up for unreachable.
 */
export const AGENT_SILENCE_MS_MAX = 20_000;
/**
 * Before a connection is given up for what has not come, so much longer: it may be there, unread, because this master was
 * busy. Milliseconds.
 */
export const AGENT_LAST_LOOK_MS = 1_000;
/** Between two pings of an agent whose registration is not committed yet: it gives up a master that says nothing. */
export const AGENT_REGISTERING_PING_MS = 2_000;
/**
 * An agent whose id another one comes with is asked whether it is there, and counts as gone if it has not answered by then.
 * Milliseconds.
 */
export const AGENT_RIVAL_MS_MAX = 10_000;
/** Time from connecting to the register frame. Milliseconds. */
export const AGENT_REGISTER_TIMEOUT_MS = 30_000;
/** Bytes queued for an agent that does not read; more closes its connection. */
export const AGENT_UNSENT_BYTES_MAX = 64 * 1024 * 1024;
/** Commands of one agent that are not committed yet; more closes its connection. */
export const AGENT_COMMANDS_IN_FLIGHT_MAX = 100_000;

/** Bytes (UTF-8) of an id that a framework chooses, as in Mesos: it becomes the name of a folder on the agent. */
export const ID_BYTES_MAX = 255;
/** Characters of a master's name, and of its addresses. */
export const ID_CHARACTERS_MAX = 255;
/** Roles whose weights one call may set; with more it is a 400. */
export const WEIGHTS_PER_CALL_MAX = 1_000;
/** Roles whose quotas one call may set; with more it is a 400. */
export const QUOTAS_PER_CALL_MAX = 1_000;
/** Different resources that one quota guarantees, and that it limits; with more it is a 400. */
export const QUOTA_AMOUNTS_MAX = 100;
/** Filters longer than this are cut to it. Milliseconds. */
export const REFUSE_MS_MAX = 365 * 24 * 3_600 * 1_000;
/** Filter of a refusal that names none. Milliseconds. */
export const REFUSE_MS_DEFAULT = 5_000;
/** An order to change the members. Bytes. */
export const MEMBERS_BODY_BYTES_MAX = 16 * 1024;

/** Launches that a master practises when it starts, tasks in each, and how many times as long it rests after each. */
export const WARM_UP_CALLS = 40;
export const WARM_UP_TASKS_PER_CALL = 25;
export const WARM_UP_REST_FACTOR = 4;

/** How long before its end it is said that a certificate or token expires: 30 days. Milliseconds. */
export const EXPIRY_WARNING_MS = 30 * 24 * 60 * 60 * 1_000;

/** How long the token of a login holds: 30 days. Milliseconds. */
export const LOGIN_MS = 30 * 24 * 60 * 60 * 1_000;

/** How long a ticket for agents holds. Milliseconds. */
export const TICKET_MS = 5 * 60 * 1_000;

/** Longest life of a token that has an end: ten years. Seconds. */
export const TOKEN_SECONDS_MAX = 10 * 365 * 86_400;
