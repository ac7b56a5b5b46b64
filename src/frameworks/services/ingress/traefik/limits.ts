// Limits and timeouts of a proxy's backends and of its access log.

/** How often Traefik repeats a health check that has failed. */
export const UNHEALTHY_INTERVAL_SECONDS = 2;
/** How often a proxy probes a Traefik service that has a usable instance. */
export const BACKEND_PROBE_INTERVAL_MS = 10_000;
/** How often it probes one that has none. */
export const BACKEND_PROBE_RETRY_MS = 1_000;
export const BACKEND_PROBE_TIMEOUT_MS = 5_000;
/** How long a report waits for the probes that it has started. */
export const BACKEND_PROBE_WAIT_MS = 200;
/** How long a service may have no usable instance in a proxy before the problem is critical. */
export const BACKEND_GRACE_MS = 5_000;
/** The same without a health check, where a running instance may not listen yet. */
export const BACKEND_START_GRACE_MS = 60_000;

/** The `Retry-After` of the maintenance page. */
export const MAINTENANCE_RETRY_SECONDS = 120;
export const MAINTENANCE_CHARACTERS_MAX = 1_000;

/** How often Traefik sends its access log to the supervisor. */
export const ACCESS_LOG_FLUSH_MS = 200;
/** Traefik sends up to 512 requests at once. */
export const ACCESS_LOG_BATCH_BYTES_MAX = 64 * 1024 * 1024;
/** Longer values, such as a path, are cut. */
export const ACCESS_LOG_FIELD_CHARACTERS_MAX = 2_048;
/** How much of the proxies' output one request to the services searches. */
export const ACCESS_LOG_SEARCH_BYTES_MAX = 8 * 1024 * 1024;
/** How long the services wait for an agent's next bytes of it. */
export const ACCESS_LOG_AGENT_MS_MAX = 3_000;
/** How long the services reuse the list of proxies. */
export const ACCESS_LOG_PROXIES_CACHE_MS = 5_000;
/** How many running and terminated proxies are searched. Each takes about 20 characters of the cursor. */
export const ACCESS_LOG_PROXIES_MAX = 500;
