// Runs an executor's cleanup command. The command is a script in the container's state directory, which is removed once
// it has run. An agent that restarts during a cleanup kills it and runs it again.
import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncDir } from "../../../files/replace.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { COPY_FUNCTIONS } from "../copy-functions.ts";
import { CLEANUP_TIMEOUT_MS } from "../limits.ts";
import { isAlive, readStat, sendSignal } from "../proc.ts";
import { type CommandOptions, commandLines, quote } from "./shim-script.ts";

const RUN_WITH_PIPES =
  COPY_FUNCTIONS + readFileSync(new URL("./scripts/run-with-pipes.sh", import.meta.url), "utf8");
const SCRIPT = "cleanup.sh";
/** The boot ID, PID and start time of the running script. */
const PROCESS = "cleanup.pid";

/**
 * Syncs the script to disk, because it must also run after a power failure.
 * @param dir the container's state directory
 */
export async function saveCleanup(
  dir: string,
  command: string,
  sandbox: string,
  options: Omit<CommandOptions, "argv">,
): Promise<void> {
  // The executor's user opens the output files, because that user may have replaced them with symlinks.
  const redirect = `cd ${quote(sandbox)} && command exec >>stdout 2>>stderr`;
  const argv = ["/bin/sh", "-c", `${redirect}\n${RUN_WITH_PIPES}`, "sh", command];
  const script = `${commandLines({ ...options, argv }).join("\n")}\n`;
  await writeFile(join(dir, SCRIPT), script, { mode: 0o600, flush: true });
  for (const path of [dir, dirname(dir)]) await syncDir(path);
}

export class Cleanups {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #running = new Map<string, Promise<void>>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Never rejects. Does nothing if the container has no cleanup command, or if the command has run. */
  async run(dir: string, bootId: string): Promise<void> {
    if (!this.#running.has(dir) && existsSync(join(dir, SCRIPT))) {
      const running = this.#execute(dir, bootId)
        .catch((error: unknown) => this.#logger.warn("runtime.cleanup-failed", { dir, error }))
        .finally(() => this.#running.delete(dir));
      this.#running.set(dir, running);
    }
    await this.#running.get(dir);
  }

  async #execute(dir: string, bootId: string): Promise<void> {
    await killEarlierRun(dir, bootId);
    const child = spawn("/bin/sh", [join(dir, SCRIPT)], { cwd: "/", env: {}, stdio: "ignore" });
    const exited = new Promise<string | number | null>((resolve) => {
      child
        .once("error", ({ message }) => resolve(message))
        .once("exit", (code, signal) => resolve(signal ?? code));
    });
    const { pid } = child;
    if (pid === undefined) throw new Error(String(await exited));
    // The script becomes the leader of a new process group.
    const killGroup = (): void => sendSignal([-pid], "SIGKILL");
    const timer = this.#clock.after(CLEANUP_TIMEOUT_MS, killGroup);
    const identity = `${bootId} ${pid} ${(await readStat(pid))?.startTicks}`;
    // A full disk must not prevent the cleanup.
    await writeFile(join(dir, PROCESS), identity).catch(() => undefined);
    const status = await exited;
    timer.cancel();
    killGroup();
    await rm(join(dir, SCRIPT), { force: true });
    if (status !== 0) this.#logger.warn("runtime.cleanup-failed", { dir, status });
  }
}

async function killEarlierRun(dir: string, bootId: string): Promise<void> {
  const [boot, pid, startTicks = ""] = (await readFile(join(dir, PROCESS), "latin1").catch(() => "")).split(
    " ",
  );
  if (boot === bootId && (await isAlive({ pid: Number(pid), startTicks })))
    sendSignal([-Number(pid)], "SIGKILL");
}
