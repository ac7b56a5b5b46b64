// Limits of the outgoing HTTP client.

/** An idle keep-alive connection is closed after this time. */
export const OUTGOING_IDLE_MS = 5_000;
/** Maximum number of cached TLS configurations, each with its own connection pool. */
export const OUTGOING_TLS_CONFIGS_MAX = 16;
/** Maximum size of a response body that is read into memory. */
export const OUTGOING_BUFFERED_BYTES_MAX = 4 * 1024 * 1024;
/** The timeout for resolving a host to find the route to it. */
export const SOURCE_LOOKUP_MS_MAX = 6_000;
