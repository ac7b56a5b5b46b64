// The limits of the web UI's proxy.

/** The time until the upstream's response must start. */
export const UPSTREAM_TIMEOUT_MS = 30_000;
/** How long a request waits for a new leader or services process. Longer than an election. */
export const SUCCESSOR_WAIT_MS = 4_000;
export const SUCCESSOR_POLL_MS = 100;
/** A launched session ends if the browser has not joined it within this time. */
export const SESSION_JOIN_TIMEOUT_MS = 10_000;
/** Sessions waiting to be joined. A further launch gets a 503. */
export const SESSIONS_WAITING_MAX = 100;
/** The same for the members of one namespace, including the sessions that are being launched. */
export const NAMESPACE_SESSIONS_WAITING_MAX = 25;
/** The size of one message of typed or pasted input. */
export const SESSION_INPUT_BYTES_MAX = 1024 * 1024;
/** How long a cached ticket is reused. Shorter than its lifetime, so that it is replaced before it expires. */
export const TICKET_CACHE_TTL_MS = 4 * 60 * 1_000;
/** The size of the ticket cache. The oldest ticket is evicted first. */
export const TICKETS_CACHED_MAX = 1_000;
/** A download is dropped if the browser has not requested it within this time. */
export const DOWNLOAD_START_TIMEOUT_MS = 30_000;
/** One user's downloads that the browser has not requested yet. A further one gets a 429. */
export const DOWNLOADS_WAITING_PER_PRINCIPAL_MAX = 10;
