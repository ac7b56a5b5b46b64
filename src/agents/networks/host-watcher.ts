// Runs a repair whenever the kernel reports a change of the host's network. Node has no netlink sockets, so the
// notifications come from `nft monitor` and `ip monitor`. Some changes have none, such as those of iptables-legacy and of
// most sysctls, so callers also repair periodically.
import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_PATH } from "../runtimes/programs.ts";

export interface Monitor {
  /** A program that prints a line for each change. */
  readonly argv: readonly string[];
  /** Whether a line calls for a repair. By default, every line does. */
  readonly isRelevant?: (line: string) => boolean;
}

/** Includes the rules of iptables-nft. */
export const FIREWALL_RULES: Monitor = { argv: ["nft", "monitor", "rules"] };

/** The pause after a repair is this multiple of its duration, so that constant changes do not occupy a core. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 1_000;
/** A monitor does not say when it has subscribed, which takes longer on a busy host. */
const CATCH_UP_MS = [100, 2_000];
/** The delay before a monitor that has exited is started again. It doubles while the monitor exits early. */
const RESTART_MS_MIN = 100;
const RESTART_MS_MAX = 60_000;

/** Does not keep the process alive. */
export class HostWatcher {
  readonly #repair: () => Promise<void>;
  readonly #children = new Set<ChildProcess>();
  #isDue = false;
  #isRepairing = false;
  #isClosed = false;

  /** @param repair reports its own failures. Calls do not overlap, and a change during a call causes another. */
  constructor(monitors: readonly Monitor[], repair: () => Promise<void>) {
    this.#repair = repair;
    for (const monitor of monitors) void this.#keepRunning(monitor);
  }

  close(): void {
    this.#isClosed = true;
    for (const child of this.#children) child.kill("SIGKILL");
  }

  async #keepRunning(monitor: Monitor): Promise<void> {
    let delayMs = RESTART_MS_MIN;
    while (!this.#isClosed) {
      const start = performance.now();
      const exited = this.#run(monitor);
      // Finds the changes from before the monitor has subscribed.
      for (const ms of CATCH_UP_MS) setTimeout(() => void this.#request(), ms).unref();
      await exited;
      delayMs = performance.now() - start > delayMs ? RESTART_MS_MIN : Math.min(2 * delayMs, RESTART_MS_MAX);
      await sleep(delayMs, undefined, { ref: false });
    }
  }

  /** Resolves when the monitor has exited, or could not be started. */
  #run({ argv, isRelevant = () => true }: Monitor): Promise<void> {
    // Without the signal, a monitor would outlive a killed agent until the next change.
    const child = spawn("setpriv", ["--pdeathsig", "KILL", ...argv], {
      env: { PATH: process.env.PATH ?? DEFAULT_PATH, LC_ALL: "C" },
      stdio: ["ignore", "pipe", "ignore"],
    });
    this.#children.add(child);
    child.unref();
    // A process that is out of file descriptors gets no pipe.
    if (child.stdout) {
      (child.stdout as Socket).unref();
      createInterface({ input: child.stdout }).on("line", (line) => {
        if (isRelevant(line)) void this.#request();
      });
    }
    return new Promise((resolve) => {
      const finish = () => {
        this.#children.delete(child);
        resolve();
      };
      child.on("error", finish).on("close", finish);
    });
  }

  async #request(): Promise<void> {
    this.#isDue = true;
    if (this.#isRepairing) return;
    this.#isRepairing = true;
    while (this.#isDue && !this.#isClosed) {
      // The other lines of this chunk belong to the same repair.
      await sleep(0, undefined, { ref: false });
      this.#isDue = false;
      const start = performance.now();
      await this.#repair().catch(() => undefined);
      const pauseMs = Math.min(PAUSE_FACTOR * (performance.now() - start), PAUSE_MS_MAX);
      await sleep(pauseMs, undefined, { ref: false });
    }
    this.#isRepairing = false;
  }
}
