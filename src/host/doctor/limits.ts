// The timeouts and thresholds of `tepui doctor`.

/** For a TCP connection to another machine. */
export const CONNECT_TIMEOUT_MS = 4_000;
/** For a response on an open connection. Generous, so that a busy process is not reported as down. */
export const REQUEST_TIMEOUT_MS = 15_000;
/** For a check that sends one request for each volume. */
export const PARALLEL_REQUESTS_MAX = 16;
export const PROGRAM_TIMEOUT_MS = 15_000;
export const LAUNCH_TIMEOUT_MS = 60_000;
export const PROGRAM_OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

/** Clock skew from which schedules and the timestamps of different machines visibly disagree. */
export const SKEW_WARNING_MS = 2_000;
/** Clock skew from which short-lived tokens of an identity provider may be rejected. */
export const SKEW_FAILURE_MS = 60_000;

/** Every commit waits for a sync on a majority of the masters. Compared with the median. */
export const SYNC_WARNING_MS = 100;
export const SYNC_SAMPLES_MAX = 15;
/** No further sample starts after this time. */
export const SYNC_SAMPLING_MS_MAX = 1_500;
export const SYNC_TIMEOUT_MS = 6_000;

/** The threshold of the TepuiMasterBehind alert. */
export const LAG_WARNING_ENTRIES = 10_000;
