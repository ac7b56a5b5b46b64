// Limits of attach, logs and exec.

/** As in Docker, a longer line of a log is split. */
export const DOCKER_LOG_LINE_BYTES_MAX = 16_384;
/** How much of a client's input is read ahead, and so about the most that one request takes to the agent. */
export const DOCKER_INPUT_BUFFER_BYTES = 524_288;
/** Interval between attempts to reach the agent of an attached container. */
export const DOCKER_STREAM_RETRY_MS = 200;
/** How long the agent of an exited container may be unreachable before the rest of its output is given up. */
export const DOCKER_STREAM_GRACE_MS = 5_000;
/** How long the report of a container's exit waits for attached clients to receive its output. */
export const DOCKER_OUTPUT_DRAIN_MS = 5_000;
/** How long a client may keep its side of a hijacked connection open after the output has ended. */
export const DOCKER_HIJACK_LINGER_MS = 60_000;
/** How long an exec that is not running can be started or inspected. */
export const DOCKER_EXEC_RETENTION_MS = 600_000;
/** The most execs that one container has running or not yet started. */
export const DOCKER_EXECS_MAX = 1_000;
/** The most exited execs that one container retains. */
export const DOCKER_EXECS_EXITED_MAX = 1_000;
/** How long a resize waits for its exec to start. */
export const DOCKER_EXEC_RESIZE_WAIT_MS = 10_000;
/** The largest height and width of a terminal that Linux can represent. */
export const TERMINAL_SIZE_MAX = 65_535;
