// What backup jobs need from the machine. The simulator has its own implementations.
import type { RepositoryAccess } from "../../contract/backups/frames.ts";

export interface Invocation {
  readonly args: readonly string[];
  readonly repository: RepositoryAccess;
  readonly signal: AbortSignal;
  readonly cwd?: string;
  /** A command that executes its remaining arguments. */
  readonly prefix?: readonly string[];
  /** restic sees this hostname, if the machine allows that. */
  readonly hostname?: string;
  /** These get each line instead of the result. Null discards the output. */
  readonly onOutput?: ((line: string) => void) | null;
  readonly onError?: (line: string) => void;
  /** Whether a line of the error output shows that restic is not stalled. */
  readonly isProgress?: (line: string) => boolean;
}

export interface ResticOutput {
  /** Null if restic was killed. */
  readonly code: number | null;
  readonly stdout: string;
  /** Its end. */
  readonly stderr: string;
}

export interface ResticProgram {
  /** Settles when restic has exited. `unlock` with a hostname finds no process alive. */
  run(invocation: Invocation): Promise<ResticOutput>;
  canSetHostname(): Promise<boolean>;
}

/** The hostnames of the restic processes that may have left a lock. It outlasts the agent's process. */
export interface LockJournal {
  list(): Promise<readonly string[]>;
  add(hostname: string): Promise<void>;
  remove(hostname: string): Promise<void>;
}

/** What the agent found in a directory without restic's help. Each digest covers one kind of metadata. */
export interface Fingerprint {
  readonly bytes: number;
  readonly digests: Readonly<Record<string, string>>;
}

export interface Capture {
  readonly snapshotId: string;
  /** `snapshot`, `pause`, `idle` or `none`. */
  readonly method: string;
  /** The wall-clock time of the data. */
  readonly at: number;
  readonly fingerprint: Fingerprint;
  readonly pausedMs: number;
}

export interface LockPorts {
  readonly program: ResticProgram;
  readonly journal: LockJournal;
  /** Succeeds if it is missing. */
  removeFile(path: string): Promise<void>;
}
