// Timeouts of the adoption of Kubernetes' objects after a restore.

/**
 * After a restore, how long the framework tries to read an API server's cache before it relies on the nodes. Longer than
 * ELECTION_RENEW_SECONDS, so that controllers which remember the lost owners have exited by then.
 */
export const API_CACHE_WAIT_MS = 30_000;
/** Between two attempts to read the caches, and between two requests to the nodes. */
export const SOURCE_RETRY_MS = 1_000;
/** Kubernetes' default lifetime of an event. */
export const EVENT_TTL_MS = 3_600_000;
