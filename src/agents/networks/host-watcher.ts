// Runs a repair whenever the kernel reports a change of the host's network. Node has no netlink sockets, so the
// notifications come from src/nftables and `ip monitor`. Some changes have none, such as those of iptables-legacy and of
// most sysctls, so callers also repair periodically.
import { type ChildProcess, spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import { RepairLoop } from "./repair-loop.ts";

export interface Monitor {
  /** A program that prints a line for each change. */
  readonly argv: readonly string[];
  /** Whether a line calls for a repair. By default, every line does. */
  readonly isRelevant?: (line: string) => boolean;
  readonly onExit?: () => void;
}

/** A monitor does not say when it has subscribed, which takes longer on a busy host. */
const CATCH_UP_MS = [100, 2_000];
/** The delay before a monitor that has exited is started again. It doubles while the monitor exits early. */
const RESTART_MS_MIN = 100;
const RESTART_MS_MAX = 60_000;
const MEMORY_CHECK_MS = 30_000;
/** A monitor is replaced when its memory has doubled, and grown by at least this much. */
const GROWTH_KIB_MIN = 16 * 1_024;

/** Does not keep the process alive. */
export class HostWatcher {
  readonly #repairs: RepairLoop;
  readonly #memoryCheckMs: number;
  readonly #children = new Set<ChildProcess>();
  #isClosed = false;

  /** @param repair reports its own failures. Calls do not overlap, and a change during a call causes another. */
  constructor(monitors: readonly Monitor[], repair: () => Promise<void>, memoryCheckMs = MEMORY_CHECK_MS) {
    this.#repairs = new RepairLoop(repair);
    this.#memoryCheckMs = memoryCheckMs;
    for (const monitor of monitors) void this.#keepRunning(monitor);
  }

  close(): void {
    this.#isClosed = true;
    this.#repairs.close();
    for (const child of this.#children) child.kill("SIGKILL");
  }

  async #keepRunning(monitor: Monitor): Promise<void> {
    let delayMs = RESTART_MS_MIN;
    while (!this.#isClosed) {
      const start = performance.now();
      const exited = this.#run(monitor);
      // Finds the changes from before the monitor has subscribed.
      for (const ms of CATCH_UP_MS) setTimeout(() => this.#repairs.request(), ms).unref();
      await exited;
      monitor.onExit?.();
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
        if (isRelevant(line)) this.#repairs.request();
      });
    }
    const memoryCheck = killWhenGrown(child, this.#memoryCheckMs);
    return new Promise((resolve) => {
      const finish = () => {
        clearInterval(memoryCheck);
        this.#children.delete(child);
        resolve();
      };
      child.on("error", finish).on("close", finish);
    });
  }
}

/** `nft monitor` keeps every set element that was ever added, about 350 bytes each. A new process loads only the current ones. */
function killWhenGrown(child: ChildProcess, checkMs: number): NodeJS.Timeout {
  let firstKib: number | undefined;
  const check = async () => {
    const status = await readFile(`/proc/${child.pid}/status`, "latin1").catch(() => "");
    const [, text] = /^RssAnon:\s*(\d+)/m.exec(status) ?? [];
    if (text === undefined) return;
    firstKib ??= Number(text);
    if (Number(text) - firstKib > Math.max(firstKib, GROWTH_KIB_MIN)) child.kill("SIGKILL");
  };
  return setInterval(() => void check(), checkMs).unref();
}
