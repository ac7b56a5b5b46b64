// Limits of the caches.

/** How long services and jobs may take to notice a new namespace or policy, unless a request changes them earlier. */
export const NAMESPACES_POLL_MS = 1_000;
/** How long a request that sets a secret waits for the cache to have the new version. */
export const SECRET_CACHE_WAIT_MS_MAX = 10_000;
