// Starts restic. Secrets reach it only through its environment, which other users cannot read.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { RepositoryAccess } from "../../contract/backups/frames.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import { succeeds } from "../expected-errors.ts";
import { run } from "../programs/run.ts";
import { taskOomScoreAdj } from "../runtimes/oom-score.ts";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import {
  RESTIC_ERROR_BYTES_MAX,
  RESTIC_INTERRUPT_MS_MAX,
  RESTIC_OUTPUT_BYTES_MAX,
  RESTIC_PROGRESS_BYTES_MIN,
  RESTIC_PROGRESS_CPU_MS_MIN,
  RESTIC_STALL_MS,
} from "./limits.ts";
import type { Invocation, ResticOutput, ResticProgram } from "./ports.ts";
import { findRestic } from "./restic-version.ts";
import { removeUnusedCaches } from "./unused-caches.ts";

const INHERITED_VARIABLES = /^((https?|no)_proxy|SSL_CERT_(FILE|DIR))$/i;
const SET_HOSTNAME = ["sh", "-c", 'hostname "$0" && exec "$@"'];
/** There, no other process exists, so restic takes each lock of its hostname for stale, and signals no process. */
const WITHOUT_PROCESSES = ["--pid", "--kill-child"];
const MS_PER_CPU_TICK = 10;

export class ResticProcesses implements ResticProgram {
  readonly #directory: string;
  #cleanup: Promise<void> = Promise.resolve();
  readonly #clock: Clock;
  #canSetHostname: Promise<boolean> | undefined;

  /** @param directory for restic's cache and temporary files */
  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Call while no restic runs. A killed one leaves its temporary files. */
  async removeTemporaryFiles(): Promise<void> {
    await rm(join(this.#directory, "tmp"), { recursive: true, force: true });
  }

  canSetHostname(): Promise<boolean> {
    const probe = ["--uts", ...WITHOUT_PROCESSES, ...SET_HOSTNAME, "tepui", "true"];
    this.#canSetHostname ??= succeeds(run(["unshare", ...probe]));
    return this.#canSetHostname;
  }

  /** restic dies with its parent. Otherwise it would go on reading after the volume's tasks have resumed. */
  async run(invocation: Invocation): Promise<ResticOutput> {
    const { args, cwd = "/", prefix = [], hostname, onOutput, signal } = invocation;
    const { path } = await findRestic();
    await mkdir(join(this.#directory, "tmp"), { recursive: true, mode: 0o700 });
    await this.#removeUnusedCaches();
    const isNamed = hostname !== undefined && (await this.canSetHostname());
    const isolation = args[0] === "unlock" ? WITHOUT_PROCESSES : [];
    const naming = isNamed ? ["unshare", "--uts", ...isolation, ...SET_HOSTNAME, hostname] : [];
    if (signal.aborted) return { code: null, stdout: "", stderr: "" };
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...naming, ...prefix, path, ...args], {
      cwd,
      env: this.#environment(invocation.repository),
      stdio: ["ignore", onOutput === null ? "ignore" : "pipe", "pipe"],
    });
    void writeFile(`/proc/${child.pid}/oom_score_adj`, `${taskOomScoreAdj()}`).catch(() => undefined);
    // Nobody could remove the lock of a restic without its own hostname, so that one gets time to do it.
    const graceMs = isNamed || args.includes("--no-lock") ? 0 : RESTIC_INTERRUPT_MS_MAX;
    return await this.#supervise(child, invocation, graceMs);
  }

  /** No restic starts during a removal. A failure only leaves a cache. */
  #removeUnusedCaches(): Promise<void> {
    this.#cleanup = this.#cleanup
      .then(() => removeUnusedCaches(join(this.#directory, "cache"), this.#clock.wallMs()))
      .catch(() => undefined);
    return this.#cleanup;
  }

  async #supervise(child: ChildProcess, invocation: Invocation, graceMs: number): Promise<ResticOutput> {
    const { signal } = invocation;
    let [killTimer, isStalled]: [Timer | undefined, boolean] = [undefined, false];
    const end = () => {
      child.kill(graceMs === 0 ? "SIGKILL" : "SIGINT");
      killTimer ??= this.#clock.after(graceMs, () => child.kill("SIGKILL"));
    };
    signal.addEventListener("abort", end);
    const watch = () =>
      watchProgress(child, this.#clock, () => {
        isStalled = true;
        end();
      });
    let watchdog = watch();
    const onError = (line: string) => {
      invocation.onError?.(line);
      if (invocation.isProgress?.(line) !== true) return;
      watchdog.cancel();
      watchdog = watch();
    };
    const output = collectOutput(child, { ...invocation, onError });
    const [code] = await once(child, "close").finally(() => {
      signal.removeEventListener("abort", end);
      watchdog.cancel();
      killTimer?.cancel();
    });
    if (!isStalled) return { code, ...output };
    const stall = `Fatal: the repository or the disk has not responded for ${RESTIC_STALL_MS / 1_000} s`;
    return { code: null, stdout: "", stderr: `${output.stderr}\n${stall}` };
  }

  #environment({ location, password, s3 }: RepositoryAccess): NodeJS.ProcessEnv {
    return {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED_VARIABLES.test(name))),
      PATH: `${process.env.PATH ?? ""}:${DEFAULT_PATH}`,
      TZ: "UTC",
      TMPDIR: join(this.#directory, "tmp"),
      RESTIC_CACHE_DIR: join(this.#directory, "cache"),
      RESTIC_REPOSITORY: location,
      RESTIC_PASSWORD: password,
      ...(s3 && { AWS_ACCESS_KEY_ID: s3.accessKeyId, AWS_SECRET_ACCESS_KEY: s3.secretAccessKey }),
      ...(s3?.region !== undefined && { AWS_DEFAULT_REGION: s3.region }),
    };
  }
}

function collectOutput({ stdout, stderr }: ChildProcess, { onOutput, onError }: Invocation) {
  const output = { stdout: "", stderr: "" };
  if (stdout !== null && onOutput != null) createInterface(stdout).on("line", onOutput);
  else
    stdout?.setEncoding("utf8").on("data", (text: string) => {
      if (output.stdout.length < RESTIC_OUTPUT_BYTES_MAX) output.stdout += text;
    });
  if (stderr !== null)
    createInterface(stderr).on("line", (line) => {
      output.stderr = `${output.stderr}${line}\n`.slice(-RESTIC_ERROR_BYTES_MAX);
      onError?.(line);
    });
  return output;
}

/** restic waits for ever for a server that accepts connections and does not respond. */
function watchProgress({ pid }: ChildProcess, clock: Clock, onStall: () => void): Timer {
  let before = { bytes: 0, cpuMs: 0 };
  let timer: Timer | null = null;
  const look = async () => {
    const now = await usageOf(pid).catch(() => undefined);
    if (now === undefined || timer === null) return;
    const hasWorked =
      now.bytes - before.bytes >= RESTIC_PROGRESS_BYTES_MIN ||
      now.cpuMs - before.cpuMs >= RESTIC_PROGRESS_CPU_MS_MIN;
    before = now;
    if (hasWorked) timer = clock.after(RESTIC_STALL_MS, look);
    else onStall();
  };
  timer = clock.after(RESTIC_STALL_MS, look);
  return {
    cancel() {
      timer?.cancel();
      timer = null;
    },
  };
}

/** The bytes include those of sockets. */
async function usageOf(pid: number | undefined) {
  const [io = "", stat = ""] = await Promise.all(
    ["io", "stat"].map((name) => readFile(`/proc/${pid}/${name}`, "utf8")),
  );
  const [, read, written] = /rchar: (\d+)\s+wchar: (\d+)/.exec(io) ?? [];
  const [user, system] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(12);
  return { bytes: Number(read) + Number(written), cpuMs: (Number(user) + Number(system)) * MS_PER_CPU_TICK };
}
