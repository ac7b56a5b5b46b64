// Limits of the local proxy for Docker's clients.

/** How often the proxy looks for edits. */
export const PROXY_TICK_MS = 250;
/** The interval of full scans, which find the edits that the file system does not report, as on NFS. */
export const PROXY_RESCAN_MS = 30_000;
/** The same for a directory that cannot be watched, because the user has no inotify watches left. */
export const PROXY_UNWATCHED_RESCAN_MS = 1_000;
/** The pause after a failed upload. */
export const PROXY_RETRY_MS = 3_000;
/** A request of the proxy's own fails after this long without progress. The first upload may wait for an image. */
export const PROXY_STALL_MS = 10 * 60_000;
export const PROXY_CONNECT_TIMEOUT_MS = 10_000;
/** Shorter than the idle timeouts of load balancers. */
export const PROXY_IDLE_CONNECTION_MS = 5_000;
export const PROXY_START_TIMEOUT_MS = 30_000;
/** A JSON response that the proxy reads. */
export const PROXY_RESPONSE_BYTES_MAX = 128 * 1024 ** 2;
/** The size of `sun_path` on macOS, without its terminator. Linux has four bytes more. */
export const SOCKET_PATH_BYTES_MAX = 103;
