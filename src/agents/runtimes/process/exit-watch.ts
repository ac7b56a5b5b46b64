// Detects a task's exit from the shim's `exit` file or, if the shim was killed, from the command's disappearance. The
// check is triggered by the shim's final message, by its exit if it is a child of the agent, or by a file system event
// if it was recovered. As a fallback, the shim's PID is polled, which is cheap. Only a task without a shim is fully
// inspected on every poll.
import { type FSWatcher, watch } from "node:fs";
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { ADOPTED_POLL_MS, SHIM_CHECKS_PER_LOOK } from "../limits.ts";

export interface ExitWatch {
  /** Inspects the task immediately. Call it when the task has probably exited. */
  look(): void;
  stop(): void;
}

export interface Watched {
  /** The shim's state directory; null if the agent receives the shim's messages. */
  readonly folder: string | null;
  /** Whether the task and its shim are running. Not called again after "ended". */
  look(): Promise<"ended" | "with-shim" | "without-shim">;
  /** Whether the shim's PID exists; null if the owner triggers an inspection when the shim exits. */
  readonly hasShim: (() => boolean) | null;
  /** Called when an inspection rejects. Watching continues. */
  onError(error: unknown): void;
}

export function watchExit(watched: Watched, clock: Clock): ExitWatch {
  let [stopped, looking, again] = [false, false, false];
  let timer: Timer | undefined;
  const files = watched.folder === null ? undefined : watchFolder(watched.folder, () => run());
  const stop = () => {
    stopped = true;
    timer?.cancel();
    files?.close();
  };
  /** The PID of an exited shim may have been reused, so a full inspection follows after `checks` polls. */
  const rest = (checks: number) => {
    timer = clock.after(ADOPTED_POLL_MS, () => {
      if (checks > 0 && watched.hasShim?.() === true) rest(checks - 1);
      else run();
    });
  };
  const run = () => {
    again = looking;
    if (stopped || looking) return;
    looking = true;
    timer?.cancel();
    watched
      .look()
      .catch((error: unknown) => {
        watched.onError(error);
        return "without-shim" as const;
      })
      .then((sight) => {
        looking = false;
        if (sight === "ended") stop();
        if (stopped) return;
        if (again) run();
        else if (sight === "without-shim") rest(0);
        else if (watched.hasShim !== null) rest(SHIM_CHECKS_PER_LOOK);
      });
  };
  run();
  return { look: run, stop };
}

/** Returns undefined if no inotify watches are available. The exit is then detected only from the shim's exit. */
function watchFolder(folder: string, onChange: () => void): FSWatcher | undefined {
  try {
    const watcher = watch(folder, { persistent: false }, onChange);
    watcher.on("error", () => watcher.close());
    return watcher;
  } catch {
    return undefined;
  }
}
