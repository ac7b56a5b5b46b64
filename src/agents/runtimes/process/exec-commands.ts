// Runs short commands, such as checks, in running containers through a long-lived helper shell. A command exits by
// itself, is killed with its container, or is killed after an agent restart.
import { readFileSync } from "node:fs";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Logger } from "../../../kernel/ports.ts";
import { type ContainerExit, type ContainerStarted, RuntimeFailure } from "../../runtime.ts";
import { COMMANDS_PER_SHELL } from "../limits.ts";
import { isAlive, ProcessTable, parseStat, sendSignal } from "../proc.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import { type HelperShell, openShell } from "./helper-shell.ts";
import { type CommandOptions, commandLines, quote, SHELL_PRELUDE } from "./shim-script.ts";

const SETUP = SHELL_PRELUDE + readFileSync(new URL("./scripts/exec-commands.sh", import.meta.url), "utf8");

export interface ExecCommandsOptions {
  /** Absolute path of the directory that records the started processes. */
  readonly dir: string;
  /** Absolute path of env(1). */
  readonly env: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onExit: (exit: ContainerExit) => void;
}

export interface ExecCommand extends CommandOptions {
  readonly cgroups: readonly string[];
  readonly sandbox: string;
}

interface ExecState {
  readonly shell: Shell;
  /** 0 until it has started. */
  pid: number;
  hasExited: boolean;
  readonly started: (pid: number) => void;
  readonly failed: (reason: string) => void;
}

interface Shell extends HelperShell {
  readonly recordFile: string;
  started: number;
  running: number;
}

export class ExecCommands {
  readonly #options: ExecCommandsOptions;
  readonly #running = new Map<string, ExecState>();
  readonly #table = new ProcessTable();
  #shell: Shell | null = null;
  #shells = 0;

  constructor(options: ExecCommandsOptions) {
    this.#options = options;
  }

  /** Kills the commands left over from before an agent restart. */
  async start(): Promise<void> {
    const { dir } = this.#options;
    await mkdir(dir, { recursive: true, mode: 0o700 });
    for (const name of await readdir(dir)) {
      const recordFile = join(dir, name);
      for (const line of (await readFile(recordFile, "latin1")).split("\n")) await this.#killRecorded(line);
      await rm(recordFile);
    }
  }

  has(id: ContainerId): boolean {
    return this.#running.has(id);
  }

  /** Resolves just before the command is executed. Rejects with a RuntimeFailure. */
  launch(id: ContainerId, command: ExecCommand): Promise<ContainerStarted> {
    const shell = this.#openShell();
    shell.started++;
    shell.running++;
    return new Promise((resolve, reject) => {
      this.#running.set(id, {
        shell,
        pid: 0,
        hasExited: false,
        started: (pid) => resolve({ id, pid }),
        failed: (reason) => reject(new RuntimeFailure("launch-failed", reason)),
      });
      shell.input.write(`${script(id, command)}\n`);
    });
  }

  async signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const running = this.#running.get(id);
    if (running === undefined || running.hasExited || running.pid === 0) return;
    const members = await this.#table.sessionMembers(running.pid);
    // If it exited during the scan, its PID may have been reused, and its children have already been killed.
    if (!running.hasExited) sendSignal([running.pid, ...members.map(({ pid }) => pid)], signal);
  }

  async remove(id: ContainerId): Promise<void> {
    await this.signal(id, "SIGKILL");
    this.#running.delete(id);
  }

  stop(): void {
    this.#shell?.input.end();
    this.#shell = null;
  }

  /** A shell retains the state of every background job, so it is replaced after COMMANDS_PER_SHELL commands. */
  #openShell(): Shell {
    const open = this.#shell;
    if (open !== null && open.started < COMMANDS_PER_SHELL) return open;
    const recordFile = join(this.#options.dir, `${process.pid}-${this.#shells++}`);
    const opened = openShell((line) => this.#onStatusLine(line));
    opened.input.write(`ENV_PROGRAM=${quote(this.#options.env)} RECORD_FILE=${quote(recordFile)}\n${SETUP}`);
    const shell: Shell = { ...opened, recordFile, started: 0, running: 0 };
    this.#shell = shell;
    const { process: child } = opened;
    child.once("error", () => this.#onShellLost(shell));
    // "close" fires when the shell and all its children have closed the status pipe.
    child.once("close", () => this.#onShellLost(shell));
    child.unref();
    if (open !== null) this.#closeIfIdle(open);
    return shell;
  }

  #onStatusLine(line: string): void {
    const [event, id = "", value] = line.split(" ");
    const running = this.#running.get(id);
    if (running === undefined) return;
    if (event === "begun") {
      running.pid = Number(value);
      running.started(running.pid);
    } else this.#onExit(id as ContainerId, running, waitStatusOfCode(Number(value)));
  }

  #onExit(id: ContainerId, running: ExecState, waitStatus: number): void {
    if (running.hasExited) return;
    running.hasExited = true;
    running.shell.running--;
    this.#closeIfIdle(running.shell);
    if (running.pid === 0) {
      this.#running.delete(id);
      running.failed("the command could not be started in its container");
      return;
    }
    // Kill any background processes that it left.
    sendSignal([-running.pid], "SIGKILL");
    // Deferred, so that the caller sees the start before the exit.
    this.#options.clock.after(0, () => this.#options.onExit({ id, waitStatus, outOfMemory: false }));
  }

  #closeIfIdle(shell: Shell): void {
    if (shell.running > 0 || shell === this.#shell) return;
    shell.input.end();
    rm(shell.recordFile, { force: true }).catch((error: unknown) =>
      this.#options.logger.warn("runtime.exec-record-not-removed", { error }),
    );
  }

  /** Handles a killed shell, whose commands can no longer report their exit. */
  #onShellLost(shell: Shell): void {
    if (this.#shell === shell) this.#shell = null;
    for (const [id, running] of this.#running) {
      if (running.shell === shell) this.#onExit(id as ContainerId, running, WAIT_STATUS_KILLED);
    }
  }

  async #killRecorded(line: string): Promise<void> {
    const recorded = parseStat(line);
    if (recorded === undefined || !(await isAlive(recorded))) return;
    const members = await this.#table.sessionMembers(recorded.pid);
    if (await isAlive(recorded)) sendSignal([recorded.pid, ...members.map(({ pid }) => pid)], "SIGKILL");
  }
}

/** Runs as a background job, so that the shell keeps reading commands. */
function script(id: ContainerId, command: ExecCommand): string {
  const args = [id, command.sandbox, `${command.oomScoreAdj}`, ...command.cgroups];
  const lines = commandLines(command, ['"$@"']);
  return ["{ exec_command() {", ...lines, "}", `run ${args.map(quote).join(" ")}; } &`].join("\n");
}
