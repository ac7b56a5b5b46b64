// Limits and timeouts that both executors share.

/** Interval between hellos until the executor is configured. Milliseconds. */
export const HELLO_RETRY_MS = 500;
/** Interval between hellos of a configured executor. Milliseconds. */
export const HELLO_INTERVAL_MS = 10_000;
/** Delay before the first restart of a program. It doubles with each further exit. Milliseconds. */
export const PROGRAM_RESTART_MS_MIN = 250;
/** Maximum delay before a restart. A program that has run this long starts again at the minimum. Milliseconds. */
export const PROGRAM_RESTART_MS_MAX = 10_000;
/** Time between SIGTERM and SIGKILL. Milliseconds. */
export const PROGRAM_GRACE_MS_DEFAULT = 5_000;
/** Size at which a program's output file is rotated. One older file is kept. Bytes. */
export const PROGRAM_OUTPUT_BYTES_MAX = 10 * 1024 * 1024;
/** The end of a program's output that is reported when it exits. Characters. */
export const PROGRAM_TAIL_CHARACTERS_MAX = 1_000;
/** Timeout of a program's download. Milliseconds. */
export const PROGRAM_DOWNLOAD_TIMEOUT_MS = 600_000;
/** Timeout of `PROGRAM --version`. On a slow disk, loading the program takes long. Milliseconds. */
export const PROGRAM_VERSION_TIMEOUT_MS = 120_000;
/** Redirects that a download follows. */
export const PROGRAM_REDIRECTS_MAX = 10;
/** Time after which a forwarder tries the next target. Milliseconds. */
export const FORWARD_CONNECT_TIMEOUT_MS = 2_000;
/** Idle time before TCP keep-alive probes start on a forwarded connection. Milliseconds. */
export const FORWARD_KEEPALIVE_MS = 5_000;
/** Between the attempts of a forwarder that holds a connection. Milliseconds. */
export const FORWARD_RETRY_MS = 250;
