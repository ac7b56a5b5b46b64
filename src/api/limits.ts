// The API's limits. Anything that exceeds one is rejected or disconnected and logged, so that no client can make a
// queue grow without bound (invariant 4 of the design).

/** A larger request body gets a 413. Mesos itself has no limit. */
export const REQUEST_BODY_BYTES_MAX = 8 * 1024 * 1024;
/**
 * A command must fit in one log entry, however compact its request was; a larger one gets a 413. This is enough for an
 * ACCEPT of 9,000 small tasks, and a quarter of Raft's ENTRY_BYTES_MAX.
 */
export const COMMAND_BYTES_MAX = 2 * 1024 * 1024;
/** The total size of the secret values of one task or task group. */
export const LAUNCH_SECRETS_BYTES_MAX = 2 * 1024 * 1024;
/** A command from a request body up to this size is known to fit, and is not measured. */
export const UNMEASURED_BODY_BYTES_MAX = 64 * 1024;
/** A larger status update from an agent loses its data and labels, and its message is truncated. */
export const STATUS_BYTES_MAX = 1024 * 1024;
/** The length that such a message is truncated to. */
export const STATUS_TEXT_CHARACTERS_MAX = 64 * 1024;

/** The interval between HEARTBEAT events on a stream. */
export const HEARTBEAT_INTERVAL_MS = 15_000;
/**
 * How many heartbeats in a row an operator stream gets while its master is out of sync with the leader. One is
 * tolerated because it may coincide with an election.
 */
export const STALE_HEARTBEATS_MAX = 1;
/**
 * The unsent bytes at which a stream is disconnected, not counting its first record and responses to RECONCILE. It must
 * hold the updates of a framework that launches 100,000 tasks at once.
 */
export const STREAM_UNSENT_BYTES_MAX = 128 * 1024 * 1024;
/**
 * The unsent bytes of all streams and long responses together, not counting the longest response. Shared bytes count
 * once. Above the limit, the clients that have been stalled longest are disconnected.
 */
export const ALL_UNSENT_BYTES_MAX = 256 * 1024 * 1024;
/** Longer responses are streamed as the client reads them. */
export const LONG_BODY_BYTES = 64 * 1024;
/** The bytes written to one client per event-loop tick, unless a single piece is longer. */
export const SEND_WINDOW_BYTES = 256 * 1024;
/** The bytes written per event-loop tick to all clients with long queues together. */
export const TICK_BYTES_MAX = 1024 * 1024;
/** How long a closing stream waits for a stalled client before the connection is destroyed. */
export const STREAM_CLOSE_TIMEOUT_MS = 10_000;
/** Framework subscriptions, including those not yet committed. A further SUBSCRIBE gets a 503. */
export const FRAMEWORK_STREAMS_MAX = 20_000;
/** Subscribers of the operator API. A further subscriber disconnects the oldest. */
export const OPERATOR_STREAMS_MAX = 1_000;

/** Watch streams on stores. A further watch gets a 503. */
export const STORE_WATCHERS_MAX = 10_000;

/** The time slice for building cluster-wide responses, and the pause after each slice. */
export const BUILD_SLICE_MS = 2;
export const BUILD_PAUSE_MS = 2;
/**
 * With fewer agents and tasks, the leader's main thread builds list responses itself. That takes only a few
 * milliseconds and saves the memory of a read replica.
 */
export const READ_REPLICA_OBJECTS_MIN = 2_000;
/**
 * The target size of a cached page of list items. A page that shrinks below the minimum is merged with the next one.
 */
export const PAGE_BYTES = 64 * 1024;
export const PAGE_BYTES_MIN = 16 * 1024;
/** How long cached pages are retained after their last use. */
export const PAGE_CACHE_TTL_MS = 60_000;

/** The interval between pings to an agent. */
export const AGENT_PING_INTERVAL_MS = 5_000;
/** A cluster that would exceed this rate has a longer interval. An unanswered ping is still repeated as above. */
export const AGENT_PINGS_PER_SECOND_MAX = 2_000;
/** Missed pings after which the master closes the connection. No task is killed: the agent has time to reconnect. */
export const AGENT_PINGS_MISSED_MAX = 4;
/**
 * How long an agent waits for any message before it considers the master dead. A leader that loses power closes no
 * connections, and its agents must find the new leader well before it marks them unreachable.
 */
export const AGENT_SILENCE_MS_MAX = 20_000;
/**
 * The extra wait before a connection times out, because the expected frame may have arrived while this master was busy.
 */
export const AGENT_TIMEOUT_GRACE_MS = 1_000;
/**
 * The interval between pings while a registration is being committed. Without them the agent would give up on a silent
 * master.
 */
export const AGENT_REGISTERING_PING_MS = 2_000;
/**
 * When a second agent claims an id, the first agent is considered gone if it does not respond to a ping within this
 * time.
 */
export const AGENT_PROBE_TIMEOUT_MS = 10_000;
/** This many agents reconnect without a delay, so that frameworks get offers right after a failover. */
export const AGENTS_RECONNECTING_FIRST = 200;
/** The other agents wait at least this long, which leaves time for the election and for frameworks to resubscribe. */
export const AGENT_RECONNECT_DELAY_MS_MIN = 800;
/** The rate at which they then reconnect. */
export const AGENT_RECONNECTS_PER_SECOND = 8_000;
/** Registrations that are submitted but not committed. Others wait, and the calls of frameworks overtake them. */
export const AGENT_REGISTRATIONS_IN_FLIGHT_MAX = 256;
/** The time allowed between connecting and the register frame. */
export const AGENT_REGISTER_TIMEOUT_MS = 30_000;
/** What one agent reports after a restore. The rest is not adopted. */
export const INVENTORY_BYTES_MAX = 64 * 1024 * 1024;
/** The digests that an agent is told not to report. */
export const INVENTORY_KNOWN_IMAGES_MAX = 20_000;
/** The unsent bytes at which an agent's connection is closed. */
export const AGENT_UNSENT_BYTES_MAX = 64 * 1024 * 1024;
/** The number of uncommitted commands at which an agent's connection is closed. */
export const AGENT_COMMANDS_IN_FLIGHT_MAX = 100_000;

/** The UTF-8 length of an id that a framework chooses, as in Mesos. The id becomes a directory name on the agent. */
export const ID_BYTES_MAX = 255;
/** The length of a master's name and of its addresses. */
export const ID_CHARACTERS_MAX = 255;
/** The number of roles whose weights one call may set. More get a 400. */
export const WEIGHTS_PER_CALL_MAX = 1_000;
/** The number of roles whose quotas one call may set. More get a 400. */
export const QUOTAS_PER_CALL_MAX = 1_000;
/** The number of resource names in a quota's guarantees, and in its limits. More get a 400. */
export const QUOTA_AMOUNTS_MAX = 100;
/** Longer offer filters are capped to this duration. */
export const REFUSE_MS_MAX = 365 * 24 * 3_600 * 1_000;
/** The filter duration when a call specifies none. */
export const REFUSE_MS_DEFAULT = 5_000;
/** The body of a membership change request. */
export const MEMBERS_BODY_BYTES_MAX = 16 * 1024;

/**
 * The warm-up at startup: the number of simulated launches, the tasks in each, and the pause after each as a multiple
 * of its duration.
 */
export const WARM_UP_CALLS = 40;
export const WARM_UP_TASKS_PER_CALL = 25;
export const WARM_UP_PAUSE_FACTOR = 4;

/** The lifetime of a ticket for agents. */
export const TICKET_TTL_MS = 5 * 60 * 1_000;

/** The maximum lifetime of an expiring token: ten years. */
export const TOKEN_SECONDS_MAX = 10 * 365 * 86_400;

/** The CNI networks that the master records for one agent. */
export const AGENT_LOCAL_NETWORKS_MAX = 256;
/** The length of a CNI network's name, and of the reason why an agent cannot join the cluster network. */
export const AGENT_NETWORK_TEXT_CHARACTERS_MAX = 512;
/** How long a change of a task's networks waits for an agent's confirmation. */
export const NETWORK_BARRIER_TIMEOUT_MS = 5_000;

/** How often the leader compares the conditions of masters and agents with the recorded ones. */
export const CONDITION_CHECK_MS = 1_000;
/** How long a condition must last before it is recorded. */
export const CONDITION_RAISE_MS = 4_000;
/** How long a recorded condition must be absent before it is cleared. */
export const CONDITION_CLEAR_MS = 30_000;
/** The same for an agent that can launch tasks again. It is shorter, because tasks may be waiting for that agent. */
export const LAUNCH_CONDITION_CLEAR_MS = 6_000;
/** A master that is down again within this time after its return may be in a crash loop, and stays down for longer. */
export const MASTER_FLAP_MS = 600_000;
/** The length of the reason that an agent gives for a condition. */
export const CONDITION_REASON_CHARACTERS_MAX = 400;
/** How often the leader asks the other masters about their disks, and the timeout of that request. */
export const MASTER_DISK_POLL_MS = 5_000;
/** How often all invited agents together ask the masters whether the CA has changed. */
export const AUTHORITY_POLLS_PER_SECOND_MAX = 20;
/** How long the leader waits for another master's store key ids. */
export const STORE_KEYS_TIMEOUT_MS = 2_000;
/** The re-encrypted values that wait for their commit together. Each can have several megabytes. */
export const REENCRYPTED_AT_ONCE_MAX = 32;
/** A re-encryption request responds after this time, and the client repeats it. */
export const REENCRYPTION_REQUEST_MS = 3_000;

/** The masters read a compressed store value up to this size. */
export const INFLATED_VALUE_BYTES_MAX = 16 * 1024 * 1024;

/** How long a request waits for a master to confirm its state. Longer than an election, shorter than an agent's timeout. */
export const CATCH_UP_TIMEOUT_MS = 4_000;
export const CATCH_UP_RETRY_MS = 100;
export const CATCH_UP_POLL_MS = 10;
/** How long a new leader holds the requests that need agents. Shorter than the CLI's response timeout. */
export const RETURNING_AGENTS_WAIT_MS_MAX = 3_000;
export const RETURNING_AGENTS_POLL_MS = 200;
/** A failover timeout that leaves an operator the time to give a framework a new credential. */
export const SAFE_FAILOVER_TIMEOUT_MS = 86_400_000;
/** The events kept for a suspended subscription. Agents retry later updates, and reconciliation finds the rest. */
export const SUSPENDED_EVENTS_MAX = 1_000;
/** The tickets for which a master remembers the password or JSON Web Token that requested them. */
export const TICKET_ORIGINS_MAX = 10_000;
/** The principals for which a master caches the context of its handlers. */
export const PRINCIPAL_CONTEXTS_MAX = 1_000;

/** How often the leader checks whether a maintenance window must start its drain. */
export const WINDOW_DRAINS_SCAN_MS = 1_000;
/** How long the leader reports a refusal that is not repeated. An agent retries within 15 s. */
export const REFUSAL_MS = 30_000;
/** Shorter, because an operator must not choose a disk that no longer waits. Its agent retries within 2 s. */
export const DISK_CLAIM_MS = 10_000;
export const REFUSALS_MAX = 1_000;

/** How long a request waits for a change of the namespaces. It is below the SDK's timeout of a call. Milliseconds. */
export const NAMESPACES_HOLD_MS = 45_000;
