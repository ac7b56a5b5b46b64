// Limits of the caches.

/** The pause between two waits for a change of the namespaces. Services and jobs may take this long to notice one. */
export const NAMESPACES_POLL_MS = 1_000;
/** How long a request that sets a secret waits for the cache to have the new version. */
export const SECRET_CACHE_WAIT_MS_MAX = 10_000;
