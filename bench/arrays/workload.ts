// The array that both systems run.

export const CPUS = 8;
/** A shell runs it, and each task has an output file. */
export const COMMAND = "echo done";
/** An earlier array of this size shows that the system is ready. */
export const WARM_UP_TASKS = 2 * CPUS;
