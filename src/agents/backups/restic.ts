// Runs restic 0.14 or newer on one repository, and turns its failures into errors.

import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { delay } from "../../kernel/concurrency/timers.ts";
import type { Clock } from "../../kernel/ports.ts";
import { damagedSnapshotsText } from "../../kernel/volumes/backup-texts.ts";
import { Findings } from "./findings.ts";
import {
  BACKUP_ATTEMPT_DELAY_MS,
  BACKUP_ATTEMPTS_MAX,
  RESTIC_QUERY_MS_MAX,
  RESTIC_RUN_MS_MAX,
} from "./limits.ts";
import type { Invocation, ResticOutput, ResticProgram } from "./ports.ts";

const LOCKED = "repository is already locked";
const LOCKING_COMMANDS = ["backup", "forget", "prune"];

export const QUERY = { timeoutMs: RESTIC_QUERY_MS_MAX };

/** Another attempt may succeed shortly. */
export class TransientError extends Error {}

class LockedError extends TransientError {}

/** restic has failed, or has skipped a part of its work. */
export class ResticError extends Error {
  readonly findings: Findings;

  constructor(message: string, findings: Findings) {
    super(message);
    this.findings = findings;
  }
}

export interface ResticOptions {
  readonly program: ResticProgram;
  readonly repository: RepositoryAccess;
  readonly clock: Clock;
  /** Ends restic. Its reason becomes the error. */
  readonly signal: AbortSignal;
  /** Without it, no lock is ever removed. */
  readonly locks?: Pick<ResticProgram, "run"> & { release(restic: Restic): Promise<void> };
}

export interface RunOptions extends Partial<Omit<Invocation, "args" | "repository">> {
  readonly timeoutMs?: number;
  /** An exit code that counts as a success, besides 0. */
  readonly toleratedCode?: number;
  /** Gets the error output. The caller then handles damaged snapshots, which otherwise fail the command. */
  readonly findings?: Findings;
}

export class Restic {
  readonly #options: ResticOptions;

  constructor(options: ResticOptions) {
    this.#options = options;
  }

  get location(): string {
    return this.#options.repository.location;
  }

  /** @throws TransientError if the repository is locked, or Error with restic's message */
  async run(args: readonly string[], options: RunOptions = {}): Promise<ResticOutput> {
    const { clock, program, repository, locks } = this.#options;
    const { timeoutMs = RESTIC_RUN_MS_MAX, findings = new Findings() } = options;
    const timeout = new AbortController();
    const signal = AbortSignal.any([
      this.#options.signal,
      timeout.signal,
      ...(options.signal ? [options.signal] : []),
    ]);
    signal.throwIfAborted();
    const timer = clock.after(timeoutMs, () => timeout.abort());
    const onError = (line: string) => {
      findings.add(messageOf(line));
      options.onError?.(line);
    };
    // restic 0.14 retries each read of a damaged pack for a minute.
    const isProgress = (line: string) => findings.isAboutDamagedPack(line);
    const invocation = { ...options, args, repository, signal, onError, isProgress };
    const takesLock = LOCKING_COMMANDS.includes(args[0] ?? "") && !args.includes("--no-lock");
    const running = takesLock && locks !== undefined ? locks.run(invocation) : program.run(invocation);
    const output = await running.finally(() => timer.cancel());
    if (output.code === 0 || output.code === options.toleratedCode) {
      this.#checkComplete(findings, options);
      return output;
    }
    const cause = this.describe(output);
    if (timeout.signal.aborted)
      throw new Error(`restic did not finish within ${timeoutMs / 1_000} s: ${cause}`);
    signal.throwIfAborted();
    throw output.stderr.includes(LOCKED) ? new LockedError(cause) : new ResticError(cause, findings);
  }

  #checkComplete(findings: Findings, options: RunOptions): void {
    const { omission, damagedSnapshots } = findings;
    if (omission !== undefined) throw this.accessError(omission);
    if (damagedSnapshots.size > 0 && options.findings === undefined)
      throw new ResticError(damagedSnapshotsText([...damagedSnapshots]), findings);
  }

  /** @param line of restic's error output */
  accessError(line: string): Error {
    return new Error(`cannot access the repository: ${this.describe({ code: 1, stdout: "", stderr: line })}`);
  }

  /** restic 0.19.0 prints its progress before the result. */
  async json<Value>(args: readonly string[], options: RunOptions = {}): Promise<Value | null> {
    const { stdout } = await this.run([...args, "--json", "--no-lock"], options);
    const start = stdout.search(/^(\{|\[[{\]]|null)/m);
    if (start === -1 && stdout.trim() !== "") throw new Error(`restic ${args[0]} printed no JSON`);
    return start === -1 ? null : JSON.parse(stdout.slice(start));
  }

  async withRetries<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (let count = 1; ; count++) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof TransientError) || count === BACKUP_ATTEMPTS_MAX) throw error;
        // Most locks end by themselves within seconds, and reading them takes as long.
        if (error instanceof LockedError && count === 2) await this.#options.locks?.release(this);
        else await delay(this.#options.clock, BACKUP_ATTEMPT_DELAY_MS);
      }
    }
  }

  /** The lines of the error output that name the cause, without secrets. */
  describe({ code, stderr }: ResticOutput): string {
    const { password, s3 } = this.#options.repository;
    const lines = stderr.split("\n").map(messageOf).filter(Boolean);
    const causes = lines.filter(
      (line) => /^(Fatal|error|ignoring error|pack)\b/i.test(line) || line.includes(LOCKED),
    );
    const chosen = causes.length === 0 ? lines.slice(0, 1) : [...new Set([causes[0], causes.at(-1)])];
    const text =
      chosen.join("; ").replaceAll("Fatal: ", "") ||
      `restic ${code === null ? "was killed" : `exited with ${code}`}`;
    const secrets = s3 === undefined ? [password] : [password, s3.secretAccessKey, s3.accessKeyId];
    return secrets.reduce((rest, secret) => rest.replaceAll(secret, "***"), text);
  }
}

/** With `--json`, newer versions print errors as objects. */
function messageOf(line: string): string {
  try {
    return `${JSON.parse(line).message ?? line}`.split("\n")[0] ?? "";
  } catch {
    return line.trim();
  }
}
