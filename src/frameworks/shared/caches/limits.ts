// Limits of the caches.

/** How long services and jobs may take to notice a new namespace or policy, unless a request changes them earlier. */
export const NAMESPACES_POLL_MS = 1_000;
