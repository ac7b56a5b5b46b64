// The messages between the command and its worker. A trial runs some tests of one file, with or without a mutant.

export const TRIALS_PER_WORKER_MAX = 3_000;

export interface Trial {
  readonly file: string;
  /** Positions in the file. By default, all tests run. */
  readonly tests?: readonly number[];
  /** Whether all tests before those run too. */
  readonly withEarlier?: boolean;
  /** The value of Stryker's switch. */
  readonly mutant?: string;
  /** For each test. */
  readonly timeoutMs: number;
  /** For the whole trial. */
  readonly cpuMsMax: number;
}

export interface TestRun {
  readonly position: number;
  readonly wallMs: number;
  readonly cpuMs: number;
  readonly covered: readonly number[];
}

export interface Failure {
  /** Absent if the failure is outside of any test. */
  readonly position?: number;
  readonly message: string;
  readonly isTimeout: boolean;
}

export interface TrialResult {
  readonly failure?: Failure | undefined;
  readonly passed: readonly TestRun[];
  /** The CPU time outside of tests. */
  readonly setupMs?: number;
  /** The probes that were reached outside of tests, such as during imports. */
  readonly covered: readonly number[];
}

export type RunTrial = (trial: Trial) => Promise<TrialResult>;
