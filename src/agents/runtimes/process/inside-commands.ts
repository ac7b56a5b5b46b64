// Runs short commands, such as checks, in running containers through a long-lived helper shell. A command exits by
// itself, is killed with its container, or is killed after an agent restart.
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Tracer } from "../../../kernel/ports.ts";
import { type ContainerExit, type ContainerStarted, RuntimeFailure } from "../../runtime.ts";
import { COMMANDS_PER_SHELL } from "../limits.ts";
import { isAlive, ProcessTable, parseStat, sendSignal } from "../proc.ts";
import { WAIT_STATUS_KILLED, waitStatusOfCode } from "../wait-status.ts";
import { type CommandOptions, commandLines, joinCgroups, quote, SHIM_FAILED_CODE } from "./shim-script.ts";
import { openShell, type StandingShell } from "./standing-shell.ts";

export interface InsideOptions {
  /** Absolute path of the directory that records the started processes. */
  readonly folder: string;
  /** Absolute path of env(1). */
  readonly env: string;
  readonly clock: Clock;
  readonly tracer: Tracer;
  readonly onExit: (exit: ContainerExit) => void;
}

export interface InsideCommand extends CommandOptions {
  readonly cgroups: readonly string[];
  readonly sandbox: string;
}

interface Running {
  readonly shell: Shell;
  /** 0 until it has started. */
  pid: number;
  hasEnded: boolean;
  readonly begun: (pid: number) => void;
  readonly failed: (reason: string) => void;
}

interface Shell extends StandingShell {
  readonly notes: string;
  begun: number;
  running: number;
}

export class InsideCommands {
  readonly #options: InsideOptions;
  readonly #running = new Map<string, Running>();
  readonly #table = new ProcessTable();
  #shell: Shell | null = null;
  #shells = 0;

  constructor(options: InsideOptions) {
    this.#options = options;
  }

  /** Kills the commands left over from before an agent restart. */
  async start(): Promise<void> {
    const { folder } = this.#options;
    await mkdir(folder, { recursive: true, mode: 0o700 });
    for (const name of await readdir(folder)) {
      const notes = join(folder, name);
      for (const line of (await readFile(notes, "latin1")).split("\n")) await this.#endNoted(line);
      await rm(notes);
    }
  }

  has(id: ContainerId): boolean {
    return this.#running.has(id);
  }

  /** Resolves just before the command is executed. Rejects with a RuntimeFailure. */
  launch(id: ContainerId, command: InsideCommand): Promise<ContainerStarted> {
    const shell = this.#openShell();
    shell.begun++;
    shell.running++;
    return new Promise((resolve, reject) => {
      this.#running.set(id, {
        shell,
        pid: 0,
        hasEnded: false,
        begun: (pid) => resolve({ id, pid }),
        failed: (reason) => reject(new RuntimeFailure("launch-failed", reason)),
      });
      shell.input.write(`${script(id, command, shell.notes)}\n`);
    });
  }

  async signal(id: ContainerId, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const running = this.#running.get(id);
    if (running === undefined || running.hasEnded || running.pid === 0) return;
    const members = await this.#table.sessionMembers(running.pid);
    // If it exited during the scan, its PID may have been reused, and its children have already been killed.
    if (!running.hasEnded) sendSignal([running.pid, ...members.map(({ pid }) => pid)], signal);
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
    if (open !== null && open.begun < COMMANDS_PER_SHELL) return open;
    const notes = join(this.#options.folder, `${process.pid}-${this.#shells++}`);
    const opened = openShell((line) => this.#hear(line));
    opened.input.write(`${attentive(this.#options.env)}\n`);
    const shell: Shell = { ...opened, notes, begun: 0, running: 0 };
    this.#shell = shell;
    const { process: child } = opened;
    child.once("error", () => this.#lose(shell));
    // "close" fires when the shell and all its children have closed the status pipe.
    child.once("close", () => this.#lose(shell));
    child.unref();
    if (open !== null) this.#closeIfIdle(open);
    return shell;
  }

  #hear(line: string): void {
    const [word, id = "", value] = line.split(" ");
    const running = this.#running.get(id);
    if (running === undefined) return;
    if (word === "begun") {
      running.pid = Number(value);
      running.begun(running.pid);
    } else this.#end(id as ContainerId, running, waitStatusOfCode(Number(value)));
  }

  #end(id: ContainerId, running: Running, waitStatus: number): void {
    if (running.hasEnded) return;
    running.hasEnded = true;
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
    rm(shell.notes, { force: true }).catch((error: unknown) =>
      this.#options.tracer.warn("runtime.notes-not-removed", { error }),
    );
  }

  /** Handles a killed shell, whose commands can no longer report their exit. */
  #lose(shell: Shell): void {
    if (this.#shell === shell) this.#shell = null;
    for (const [id, running] of this.#running) {
      if (running.shell === shell) this.#end(id as ContainerId, running, WAIT_STATUS_KILLED);
    }
  }

  async #endNoted(line: string): Promise<void> {
    const noted = parseStat(line);
    if (noted === undefined || !(await isAlive(noted))) return;
    const members = await this.#table.sessionMembers(noted.pid);
    if (await isAlive(noted)) sendSignal([noted.pid, ...members.map(({ pid }) => pid)], "SIGKILL");
  }
}

/**
 * A shell's background jobs ignore SIGINT and SIGQUIT. This sets "$@" to a prefix that restores the defaults, if env(1)
 * supports it.
 */
function attentive(env: string): string {
  const words = `${quote(env)} --default-signal=INT,QUIT`;
  return `if ${words} true; then set -- ${words}; fi`;
}

/** Runs as a background job, so that the shell keeps reading commands. */
function script(id: ContainerId, command: InsideCommand, notes: string): string {
  const orFail = `|| exit ${SHIM_FAILED_CODE}`;
  return [
    "{ (",
    `read -r self </proc/self/stat ${orFail}`,
    `printf '%s\\n' "$self" >>${quote(notes)} ${orFail}`,
    ...joinCgroups(command.cgroups),
    `cd ${quote(command.sandbox)} ${orFail}`,
    `echo "begun ${id} \${self%% *}" >&3`,
    "exec 3>&-",
    "unset self OLDPWD PWD SHLVL",
    ...commandLines(command, ['"$@"']),
    ") </dev/null >/dev/null 2>&1",
    `echo "ended ${id} $?" >&3`,
    "} &",
  ].join("\n");
}
