package io.tepui.mesos;

/** The drivers' limits and timeouts. */
final class Limits {
  private Limits() {}

  /** Timeout for connecting to a master or agent. */
  static final int CONNECT_MS = 5_000;
  /** Timeout for the response to a call. It is long because calls wait for a commit and the master may be busy. */
  static final int RESPONSE_MS = 60_000;
  /** Timeout for the response to SUBSCRIBE. It is shorter, so that other masters are tried sooner. */
  static final int SUBSCRIBE_MS = 10_000;
  /** Number of missed heartbeats after which a stream is considered dead. */
  static final int HEARTBEATS_MISSED = 3;
  /** The heartbeat interval if the master specifies none. */
  static final int HEARTBEAT_MS = 15_000;
  /** Initial backoff between subscription attempts. An election takes a few hundred milliseconds. */
  static final long BACKOFF_MS_MIN = 50;
  /** Maximum backoff between subscription attempts. */
  static final long BACKOFF_MS_MAX = 5_000;
  /** After a subscription or an attempt has lasted this long, the driver asks the other masters for the next leader. */
  static final long ASK_OTHERS_AFTER_MS = 500;
  /** The time that a master of unknown term then has to show that it is alive. */
  static final long UNKNOWN_TERM_GRACE_MS = 500;
  /** Timeout for a request for the next leader, which a master holds for 30 seconds. */
  static final int LEADER_QUERY_MS = 40_000;
  /** Minimum interval between the starts of two such requests to one master. It doubles while they fail. */
  static final long LEADER_QUERY_INTERVAL_MS_MIN = 250;
  /** Maximum of that interval. */
  static final long LEADER_QUERY_INTERVAL_MS_MAX = 10_000;
  /** How long the driver prefers the other masters to one that it has abandoned. */
  static final long SILENT_MASTER_MS = 10_000;
  /** Maximum number of reported masters that the driver uses. */
  static final int MEMBERS = 32;
  /** Maximum number of consecutive redirects. */
  static final int REDIRECTS = 5;
  /** Maximum size of an event. */
  static final int EVENT_BYTES = 64 * 1024 * 1024;
  /** Maximum length of a response body that is quoted in a message. */
  static final int RESPONSE_BYTES = 64 * 1024;
  /** Maximum length of a response header line. */
  static final int HEAD_LINE_BYTES = 16 * 1024;
  /** Maximum number of undelivered events. Beyond this, the driver stops reading. */
  static final int EVENTS_WAITING = 10_000;
  /** Maximum number of queued calls. Further calls fail. */
  static final int CALLS_WAITING = 100_000;
  /** Maximum number of concurrent acknowledgements. */
  static final int ACKNOWLEDGEMENTS_AT_ONCE = 8;
  /** A connection that has been idle this long is not reused, because the server may be closing it. */
  static final long IDLE_CONNECTION_MS = 1_000;
  /** Time allowed for sending the queued calls when the driver stops. */
  static final long FLUSH_TIMEOUT_MS = 10_000;
  /** After this long without a master, the driver prints the reason once. */
  static final long CONNECT_WARNING_MS = 5_000;
  /** Maximum number of tasks per RECONCILE, to stay below the master's request size limit of 8 MiB. */
  static final int TASKS_PER_RECONCILE = 10_000;
  /** Default of <code>TEPUI_DISCONNECT_AFTER</code>: the time without a leader before the scheduler is notified. */
  static final long DISCONNECT_AFTER_SECONDS = 30;
  /** An executor shuts down when its agent has been unreachable this long. */
  static final long AGENT_UNREACHABLE_MS = 15 * 60_000;
  /** Minimum interval between two messages with the same task failure reason. */
  static final long SAME_REASON_MS = 60_000;
  /** How much of the end of a failed task's stderr is read. */
  static final int STDERR_TAIL_BYTES = 16_000;
  /** How many of those lines are printed. */
  static final int STDERR_TAIL_LINES = 5;
  /** Number of failure reasons remembered for deduplication. */
  static final int REASONS = 100;
}
