// The parameters and the report of an endurance run.
export interface IdleAgentsPlan {
  readonly masters: readonly string[];
  readonly agents: number;
  /** Per agent. */
  readonly cpus: number;
}

export interface EndurancePlan {
  /** How long faults are injected. */
  readonly seconds: number;
  /** The numbers of long-running tasks on the agents with a fake runtime and on the two real agents. */
  readonly idleTasks: number;
  readonly realTasks: number;
  /** Tasks per job. Jobs run one at a time. */
  readonly jobTasks: number;
  readonly dashboards: number;
  /** The number of CPU-bound background processes. */
  readonly busyLoops: number;
  log(line: string): void;
}

export interface EnduranceReport {
  /** Finished jobs. */
  readonly jobs: number;
  readonly leadersKilled: number;
  /** Leaders that were replaced without being killed. */
  readonly leadersGivenUp: number;
  readonly clockJumps: number;
  readonly wrongFlagsRefused: number;
  readonly answersRead: number;
  /** Empty if the run passed. */
  readonly complaints: readonly string[];
}
