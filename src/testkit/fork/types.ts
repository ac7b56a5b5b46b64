// The public types of forks.

/** What a simulation took from a recorded log, and where that knowledge ends. */
export interface ForkReport {
  /** The path of the log. */
  readonly source: string;
  /** The simulation started from the state after this log entry. */
  readonly index: number;
  /** The wall time at which the simulation started, in ISO 8601. */
  readonly time: string;
  /** The wall time of the last entry that was read, in ISO 8601. */
  readonly knownUntil: string;
  /** The names of the frameworks whose tasks were replayed, because their schedulers do not run in a simulation. */
  readonly replayed: readonly string[];
  /** The assumptions of the simulation, one sentence each. A failure's report has them too. */
  readonly notes: readonly string[];
}
