// The public types of a simulation's report.

/** What a simulation has tested, and what it has not. Each text is one sentence. */
export interface SimulationFindings {
  /** The fields of the applied files that Tepui ignores, such as misspelled ones. */
  readonly warnings: readonly string[];
  /** What the simulation assumed, because the test did not state it. */
  readonly assumptions: readonly string[];
  /** The faults that were injected, in order. */
  readonly faults: readonly FaultReport[];
  /** The faults, drains, deployments, job runs and waiting work that had not finished at the end. */
  readonly unfinished: readonly string[];
  /** The faults that were not injected or affected no task, and the jobs that never ran. */
  readonly neverHappened: readonly string[];
}

/** A fault that was injected. */
export interface FaultReport {
  /** The seed of its run. */
  readonly seed: string;
  /** Its name, such as `agent lost`. */
  readonly fault: string;
  /** The machines or zones that it affected. */
  readonly on: readonly string[];
  /** Virtual time from the start of the test, in milliseconds. */
  readonly atMs: number;
  /** Its planned duration, in milliseconds. */
  readonly durationMs: number;
}
