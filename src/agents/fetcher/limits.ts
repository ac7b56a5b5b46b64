// Limits for the fetcher. Each name includes its unit.

/** Maximum number of containers that fetch concurrently. The others wait. */
export const FETCHES_IN_FLIGHT_MAX = 64;
/** The same for the containers of one namespace. */
export const NAMESPACE_FETCHES_MAX = 24;
/** A download that receives no data for this long fails (Mesos: `--fetcher_stall_timeout`). */
export const FETCH_STALL_MS = 60_000;
/** Maximum number of consecutive redirects, as in curl. */
export const FETCH_REDIRECTS_MAX = 50;
/** Maximum total size of the downloaded and extracted files in one sandbox. */
export const FETCHED_BYTES_MAX = 64 * 1024 * 1024 * 1024;
/** Minimum size charged per file, because empty files also consume disk space. */
export const FETCHED_FILE_BYTES_MIN = 4096;
/** Free space that a fetch must leave for the agent and its tasks. */
export const FETCH_DISK_FREE_BYTES_MIN = 64 * 1024 * 1024;
/** Free space is checked each time this many bytes have been written. */
export const FETCH_DISK_CHECK_BYTES = 4 * 1024 * 1024;
/** Size of the LRU cache for URIs with `cache` set (Mesos: `--fetcher_cache_size`). */
export const FETCH_CACHE_BYTES_MAX = 2 * 1024 * 1024 * 1024;
