// Detects a task's exit from the shim's `exit` file or, if the shim was killed, from the command's disappearance. The
// check is triggered by the shim's final message, by its exit if it is a child of the agent, or by a file system event
// if it was recovered. As a fallback, the shim's PID is polled, which is cheap. Only a task without a shim is fully
// inspected on every poll.
import type { Clock, Timer } from "../../../kernel/ports.ts";
import { watchPath } from "../../files/watch-path.ts";
import { ADOPTED_POLL_MS, SHIM_POLLS_PER_INSPECTION } from "../limits.ts";

export interface ExitWatch {
  /** Inspects the task immediately. Call it when the task has probably exited. */
  inspect(): void;
  stop(): void;
}

export interface WatchedTask {
  /** The shim's state directory; null if the agent receives the shim's messages. */
  readonly dir: string | null;
  /** Whether the task and its shim are running. Not called again after "ended". */
  inspect(): Promise<"ended" | "with-shim" | "without-shim">;
  /** Whether the shim's PID exists; null if the owner triggers an inspection when the shim exits. */
  readonly hasShim: (() => boolean) | null;
  /** Called when an inspection rejects. Watching continues. */
  onError(error: unknown): void;
}

export function watchExit(watched: WatchedTask, clock: Clock): ExitWatch {
  let stopped = false;
  let inspecting = false;
  let rerun = false;
  let timer: Timer | undefined;
  // Without an inotify watch, the exit is detected only from the shim's exit.
  const files = watched.dir === null ? undefined : watchPath(watched.dir, () => run());
  const stop = () => {
    stopped = true;
    timer?.cancel();
    files?.close();
  };
  /** The PID of an exited shim may have been reused, so a full inspection follows after `checks` polls. */
  const schedulePoll = (checks: number) => {
    timer = clock.after(ADOPTED_POLL_MS, () => {
      if (checks > 0 && watched.hasShim?.() === true) schedulePoll(checks - 1);
      else run();
    });
  };
  const run = () => {
    rerun = inspecting;
    if (stopped || inspecting) return;
    inspecting = true;
    timer?.cancel();
    watched
      .inspect()
      .catch((error: unknown) => {
        watched.onError(error);
        return "without-shim" as const;
      })
      .then((state) => {
        inspecting = false;
        if (state === "ended") stop();
        if (stopped) return;
        if (rerun) run();
        else if (state === "without-shim") schedulePoll(0);
        else if (watched.hasShim !== null) schedulePoll(SHIM_POLLS_PER_INSPECTION);
      });
  };
  run();
  return { inspect: run, stop };
}
