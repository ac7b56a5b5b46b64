// The array that both systems run.

export interface ArraySize {
  /** The CPUs that the machine declares. Each task takes one. */
  readonly cpus: number;
  readonly tasks: number;
}

/** A shell runs it, and each task has an output file. */
export const COMMAND = "echo done";
/** An earlier array with this many tasks for each CPU shows that the system is ready. */
export const WARM_UP_ROUNDS = 2;
