// The bounds of usage queries on the leader.

/** The shortest window of a query. */
export const USAGE_WINDOW_MS_MIN = 60_000;
/** The longest window of a query. */
export const USAGE_WINDOW_MS_MAX = 86_400_000;
/** The agents that one query waits for at a time. */
export const USAGE_REQUESTS_IN_FLIGHT_MAX = 128;
/** An agent that takes longer counts as not responding. */
export const USAGE_AGENT_TIMEOUT_MS = 3_000;
/** After this time, the agents that were not asked yet count as not responding. */
export const USAGE_QUERY_TIMEOUT_MS = 15_000;
/** The different queries that run at a time. Further ones get a 503. */
export const USAGE_QUERIES_MAX = 16;
/** The same for the members of one namespace. */
export const NAMESPACE_USAGE_QUERIES_MAX = 8;
/** The oldest result is evicted first. */
export const USAGE_RESULTS_CACHED_MAX = 200;
/** A result is reused for at most this long, or for one step if an agent did not respond. */
export const USAGE_RESULT_TTL_MS = 60_000;
/** The top consumers by CPU, and as many by memory. */
export const USAGE_CONSUMERS_MAX = 20;
