// Limits and timeouts of the services' REST API.

/** Large enough for a group with thousands of apps. */
export const SERVICES_BODY_BYTES_MAX = 16 * 1024 * 1024;
/** The JSON values in a request of a namespace's member. All teams wait while one request is validated. */
export const MEMBER_BODY_VALUES_MAX = 50_000;
/** Concurrent requests, excluding event streams. Further requests get a 503 unless they are authenticated. */
export const SERVICES_REQUESTS_MAX = 1_000;
/** Rendering a long response yields to the event loop after this time. */
export const RESPONSE_SLICE_MS = 10;
/** A client that reads nothing of its response for this long is disconnected. */
export const RESPONSE_STALL_MS_MAX = 60_000;
export const EVENT_STREAMS_MAX = 1_000;
/** An event subscriber is disconnected when its unsent data exceeds this. */
export const EVENTS_UNSENT_BYTES_MAX = 8 * 1024 * 1024;
/** Heartbeat interval of event streams. Some clients time out after five seconds. */
export const EVENTS_HEARTBEAT_MS = 3_000;
/** How long a request waits for a leader to be elected before it fails. */
export const LEADER_WAIT_MS_MAX = 5_000;
/** Poll interval while waiting for a leader. */
export const LEADER_POLL_MS = 50;
/** How often a proxied request checks that its leader has not been replaced. */
export const PROXY_CHECK_MS = 250;
/** Connect timeout for proxying to the leader. */
export const PROXY_CONNECT_TIMEOUT_MS = 5_000;
/** How long an unused connection to the leader stays open. */
export const PROXY_IDLE_MS = 5_000;
/** Maximum number of cached verdicts. */
export const VERDICTS_MAX = 10_000;
/** Timeout of an authorization request to the masters. */
export const VERDICT_TIMEOUT_MS = 5_000;
/** Interval of the leadership check while event streams are open. */
export const EVENTS_TICK_MS = 1_000;
