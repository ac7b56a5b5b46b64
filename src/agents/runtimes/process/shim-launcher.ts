// Starts shims through a helper, which is Perl or a shell. The helper exits with the agent, but the shims keep running.
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { RuntimeFailure } from "../../runtime.ts";
import { SHIM_RECOVERY_GRACE_MS, SHIM_START_TIMEOUT_MS } from "../limits.ts";
import { sendSignal } from "../proc.ts";
import { type HelperShell, openShell } from "./helper-shell.ts";
import { perlHelperCommand, perlRequest } from "./perl-shim.ts";
import { quote, SHIM_STATUS_FD, type ShimOptions } from "./shim-script.ts";

export interface ShimLauncherOptions {
  /** Absolute path of setsid(1). */
  readonly setsid: string;
  /** From `findShimPerl`. With it, a launch needs no script file. */
  readonly perl?: string | undefined;
  readonly clock: Clock;
  /** Called when a shim reports that its command has exited. Not called for killed shims. */
  readonly onExit: (id: string) => void;
}

export interface ShimLaunch {
  readonly shim: ShimOptions;
  readonly script: string;
  /** The working directory, which contains the `stdout` and `stderr` files. */
  readonly sandbox: string;
  /** Paths of the open output files, whose names the sandbox's owner could replace with symlinks. */
  readonly output?: readonly string[];
}

interface Pending {
  readonly timer: Timer;
  readonly started: () => void;
  readonly failed: (reason: string) => void;
}

/**
 * Defines a shell function that runs a program in a new session and reparents it, so that the shell does not have to
 * reap it. Without `setsid --fork` it falls back to a background job, which ignores SIGINT and SIGQUIT.
 */
const detachFunction = (setsid: string) => `
if ${quote(setsid)} --fork true 2>/dev/null; then apart() { exec ${quote(setsid)} --fork "$@"; }
else apart() { ${quote(setsid)} "$@" & }; fi
`;

export class ShimLauncher {
  readonly #options: ShimLauncherOptions;
  readonly #pending = new Map<string, Pending>();
  #shell: HelperShell | null = null;

  constructor(options: ShimLauncherOptions) {
    this.#options = options;
  }

  /** Resolves when the command is about to run. Rejects with a RuntimeFailure if the shim exits first. */
  launch(launch: ShimLaunch): Promise<void> {
    const { id } = launch.shim;
    const request = this.#request(launch);
    const { input, process: shell } = this.#open();
    return new Promise((resolve, reject) => {
      const settle = (then: () => void) => () => {
        this.#pending.get(id)?.timer.cancel();
        this.#pending.delete(id);
        then();
      };
      const failed = (reason: string) =>
        settle(() => reject(new RuntimeFailure("launch-failed", `the task's shim failed: ${reason}`)))();
      const timer = this.#options.clock.after(SHIM_START_TIMEOUT_MS, () => {
        // The shell must not open the descriptors' paths after other files have got their numbers.
        if (shell.pid !== undefined && this.#shell?.process === shell) sendSignal([-shell.pid], "SIGKILL");
        failed("it did not start in time");
      });
      this.#pending.set(id, { timer, started: settle(resolve), failed });
      input.write(request);
    });
  }

  stop(): void {
    this.#shell?.input.end();
    this.#shell = null;
  }

  #request({ shim, script, sandbox, output = [] }: ShimLaunch): string {
    const [out = "stdout", err = "stderr"] = output;
    if (this.#options.perl !== undefined) return perlRequest(shim, [script, sandbox, out, err]);
    const command = `cd ${quote(sandbox)} && apart /bin/sh ${quote(script)} </dev/null >>${out} 2>>${err}`;
    // Skip launches that were queued when the agent crashed, because the restarted agent may have abandoned them.
    return `kill -0 ${process.pid} && { (${command}) || echo "ended ${shim.id} $?" >&${SHIM_STATUS_FD}; }\n`;
  }

  #open(): HelperShell {
    if (this.#shell !== null) return this.#shell;
    const { perl, setsid } = this.#options;
    const command = perl === undefined ? undefined : perlHelperCommand(perl);
    const shell = openShell((line) => this.#onStatusLine(line), command);
    this.#shell = shell;
    shell.process.once("error", () => this.#onShellLost(shell));
    shell.process.once("exit", () => this.#onShellLost(shell));
    if (perl === undefined) shell.input.write(detachFunction(setsid));
    for (const part of [shell.process, shell.input, shell.status]) (part as { unref?: () => void }).unref?.();
    return shell;
  }

  #onStatusLine(line: string): void {
    const [event, id = "", ...details] = line.split(" ");
    const pending = this.#pending.get(id);
    if (event === "ready") pending?.started();
    else if (event === "failed") pending?.failed(details.join(" "));
    else if (pending !== undefined) pending.failed(`it exited with ${details[0]}, see the task's stderr`);
    else this.#options.onExit(id);
  }

  /**
   * Handles a killed shell. Its last launches may not have started; those that did can still report during the grace
   * period.
   */
  #onShellLost(shell: HelperShell): void {
    if (this.#shell !== shell) return;
    this.#shell = null;
    const remaining = [...this.#pending.values()];
    this.#options.clock.after(SHIM_RECOVERY_GRACE_MS, () => {
      for (const { failed } of remaining) failed("the helper shell exited before starting it");
    });
  }
}
