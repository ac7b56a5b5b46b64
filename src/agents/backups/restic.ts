// Runs restic 0.14 or newer. Secrets reach it only through its environment, which other users cannot read.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Clock } from "../../kernel/ports.ts";
import { taskOomScoreAdj } from "../runtimes/oom-score.ts";
import { pause } from "../runtimes/pause.ts";
import { DEFAULT_PATH, findInstalled } from "../runtimes/programs.ts";
import {
  BACKUP_ATTEMPT_DELAY_MS,
  BACKUP_ATTEMPTS_MAX,
  RESTIC_ERROR_BYTES_MAX,
  RESTIC_OUTPUT_BYTES_MAX,
  RESTIC_RUN_MS_MAX,
} from "./limits.ts";

const INHERITED_VARIABLES = /^((https?|no)_proxy|SSL_CERT_(FILE|DIR))$/i;
const LOCKED = "repository is already locked";

/** Another attempt may succeed shortly. */
export class TransientError extends Error {}

export interface ResticOptions {
  readonly repository: RepositoryAccess;
  /** For restic's cache and temporary files. */
  readonly directory: string;
  readonly clock: Clock;
  /** Kills restic. Its reason becomes the error. */
  readonly signal: AbortSignal;
}

export interface RunOptions {
  readonly cwd?: string;
  /** A command that executes its remaining arguments. */
  readonly prefix?: readonly string[];
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** An exit code that counts as a success, besides 0. */
  readonly toleratedCode?: number;
}

export interface ResticOutput {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Call before the first run in the directory. A killed restic leaves its temporary files. */
export async function prepareResticDirectory(directory: string): Promise<void> {
  await rm(join(directory, "tmp"), { recursive: true, force: true });
}

export class Restic {
  readonly #options: ResticOptions;

  constructor(options: ResticOptions) {
    this.#options = options;
  }

  /** @throws TransientError if the repository is locked, or Error with restic's message */
  async run(args: readonly string[], options: RunOptions = {}): Promise<ResticOutput> {
    const { clock, directory } = this.#options;
    const { timeoutMs = RESTIC_RUN_MS_MAX } = options;
    const restic = await findInstalled("restic");
    if (restic === undefined) throw new Error("restic is not installed (apt-get install restic)");
    await mkdir(join(directory, "tmp"), { recursive: true, mode: 0o700 });
    const timeout = new AbortController();
    const signal = AbortSignal.any([
      this.#options.signal,
      timeout.signal,
      ...(options.signal ? [options.signal] : []),
    ]);
    signal.throwIfAborted();
    const timer = clock.after(timeoutMs, () => timeout.abort());
    const output = await this.#spawn([restic, ...args], options, signal).finally(() => timer.cancel());
    if (output.code === 0 || output.code === options.toleratedCode) return output;
    const cause = this.describe(output);
    if (timeout.signal.aborted)
      throw new Error(`restic did not finish within ${timeoutMs / 1_000} s: ${cause}`);
    signal.throwIfAborted();
    throw output.stderr.includes(LOCKED) ? new TransientError(cause) : new Error(cause);
  }

  /** Between attempts, removes the locks of restic processes that have died. */
  async withRetries<Result>(attempt: () => Promise<Result>): Promise<Result> {
    for (let count = 1; ; count++) {
      try {
        return await attempt();
      } catch (error) {
        if (!(error instanceof TransientError) || count === BACKUP_ATTEMPTS_MAX) throw error;
        if (errorMessage(error).includes(LOCKED)) await this.run(["unlock"]);
        if (count > 1) await pause(this.#options.clock, BACKUP_ATTEMPT_DELAY_MS);
      }
    }
  }

  /** The lines of the error output that name the cause, without secrets. */
  describe({ code, stderr }: ResticOutput): string {
    const { password, s3 } = this.#options.repository;
    const lines = stderr.split("\n").map(messageOf).filter(Boolean);
    const causes = lines.filter(
      (line) => /^(Fatal|error|ignoring error)\b/.test(line) || line.includes(LOCKED),
    );
    const chosen = causes.length === 0 ? lines.slice(0, 1) : [...new Set([causes[0], causes.at(-1)])];
    const text =
      chosen.join("; ").replaceAll("Fatal: ", "") ||
      `restic ${code === null ? "was killed" : `exited with ${code}`}`;
    const secrets = s3 === undefined ? [password] : [password, s3.secretAccessKey, s3.accessKeyId];
    return secrets.reduce((rest, secret) => rest.replaceAll(secret, "***"), text);
  }

  /** restic dies with its parent. Otherwise it would finish a backup after the volume's tasks have resumed. */
  async #spawn(command: readonly string[], options: RunOptions, signal: AbortSignal): Promise<ResticOutput> {
    const { cwd = "/", prefix = [] } = options;
    const args = ["--pdeathsig", "KILL", ...prefix, ...command];
    const child = spawn("setpriv", args, {
      cwd,
      env: this.#environment(),
      stdio: ["ignore", "pipe", "pipe"],
    });
    const kill = () => child.kill("SIGKILL");
    signal.addEventListener("abort", kill);
    void writeFile(`/proc/${child.pid}/oom_score_adj`, `${taskOomScoreAdj()}`).catch(() => undefined);
    let [stdout, stderr] = ["", ""];
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      if (stdout.length < RESTIC_OUTPUT_BYTES_MAX) stdout += text;
    });
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr = (stderr + text).slice(-RESTIC_ERROR_BYTES_MAX);
    });
    const [code] = await once(child, "close").finally(() => signal.removeEventListener("abort", kill));
    return { code, stdout, stderr };
  }

  #environment(): NodeJS.ProcessEnv {
    const { repository, directory } = this.#options;
    const { location, password, s3 } = repository;
    return {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED_VARIABLES.test(name))),
      PATH: `${process.env.PATH ?? ""}:${DEFAULT_PATH}`,
      TZ: "UTC",
      TMPDIR: join(directory, "tmp"),
      RESTIC_CACHE_DIR: join(directory, "cache"),
      RESTIC_REPOSITORY: location,
      RESTIC_PASSWORD: password,
      ...(s3 && { AWS_ACCESS_KEY_ID: s3.accessKeyId, AWS_SECRET_ACCESS_KEY: s3.secretAccessKey }),
      ...(s3?.region !== undefined && { AWS_DEFAULT_REGION: s3.region }),
    };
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
