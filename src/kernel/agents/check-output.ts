// Where an agent keeps the output of a task's failing health check. Like stderr, it stays out of the masters' log.

/** In the task's sandbox. */
export const CHECK_OUTPUT_FILE = ".health-check-output";
export const CHECK_OUTPUT_BYTES_MAX = 2_048;
