// Starts shims through a helper shell. The shell exits with the agent, but the shims keep running.
import type { ContainerId } from "../../../kernel/ids.ts";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { SHIM_RECOVERY_GRACE_MS, SHIM_START_TIMEOUT_MS } from "../limits.ts";
import { quote, SHIM_WORDS_FD } from "./shim-script.ts";
import { openShell, type StandingShell } from "./standing-shell.ts";

export interface StarterOptions {
  /** Absolute path of setsid(1). */
  readonly setsid: string;
  readonly clock: Clock;
  /** Called when a shim reports that its command has exited. Not called for killed shims. */
  readonly onEnded: (id: string) => void;
}

export interface Beginning {
  readonly id: ContainerId;
  readonly script: string;
  /** The working directory, which contains the `stdout` and `stderr` files. */
  readonly sandbox: string;
}

interface Pending {
  readonly timer: Timer;
  readonly begun: () => void;
  readonly failed: (reason: string) => void;
}

/**
 * Defines a shell function that runs a program in a new session and reparents it, so that the shell does not have to
 * reap it. Without `setsid --fork` it falls back to a background job, which ignores SIGINT and SIGQUIT.
 */
const apart = (setsid: string) => `
if ${quote(setsid)} --fork true 2>/dev/null; then apart() { exec ${quote(setsid)} --fork "$@"; }
else apart() { ${quote(setsid)} "$@" & }; fi
`;

export class Starter {
  readonly #options: StarterOptions;
  readonly #pending = new Map<string, Pending>();
  #shell: StandingShell | null = null;

  constructor(options: StarterOptions) {
    this.#options = options;
  }

  /** Resolves when the command is about to run. Rejects with a RuntimeFailure if the shim exits first. */
  begin(beginning: Beginning): Promise<void> {
    const { id } = beginning;
    const { input } = this.#open();
    return new Promise((resolve, reject) => {
      const settle = (then: () => void) => () => {
        this.#pending.get(id)?.timer.cancel();
        this.#pending.delete(id);
        then();
      };
      const failed = (reason: string) =>
        settle(() => reject(new RuntimeFailure("launch-failed", `the task's shim failed: ${reason}`)))();
      const timer = this.#options.clock.after(SHIM_START_TIMEOUT_MS, () =>
        failed("it did not start in time"),
      );
      this.#pending.set(id, { timer, begun: settle(resolve), failed });
      input.write(this.#line(beginning));
    });
  }

  stop(): void {
    this.#shell?.input.end();
    this.#shell = null;
  }

  #line({ id, script, sandbox }: Beginning): string {
    const begin = `cd ${quote(sandbox)} && apart /bin/sh ${quote(script)} </dev/null >>stdout 2>>stderr`;
    // Skip launches that were queued when the agent crashed, because the restarted agent may have abandoned them.
    return `kill -0 ${process.pid} && { (${begin}) || echo "ended ${id} $?" >&${SHIM_WORDS_FD}; }\n`;
  }

  #open(): StandingShell {
    if (this.#shell !== null) return this.#shell;
    const shell = openShell((line) => this.#hear(line));
    this.#shell = shell;
    shell.process.once("error", () => this.#lose(shell));
    shell.process.once("exit", () => this.#lose(shell));
    shell.input.write(apart(this.#options.setsid));
    for (const part of [shell.process, shell.input, shell.words]) (part as { unref?: () => void }).unref?.();
    return shell;
  }

  #hear(line: string): void {
    const [word, id = "", code = ""] = line.split(" ");
    const pending = this.#pending.get(id);
    if (word === "ready") pending?.begun();
    else if (pending !== undefined) pending.failed(`it exited with ${code}, see the task's stderr`);
    else this.#options.onEnded(id);
  }

  /**
   * Handles a killed shell. Its last launches may not have started; those that did can still report during the grace
   * period.
   */
  #lose(shell: StandingShell): void {
    if (this.#shell !== shell) return;
    this.#shell = null;
    const left = [...this.#pending.values()];
    this.#options.clock.after(SHIM_RECOVERY_GRACE_MS, () => {
      for (const { failed } of left) failed("the helper shell exited before starting it");
    });
  }
}
