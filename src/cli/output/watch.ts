// `--watch`: reruns a command periodically. On a terminal the output is redrawn; in a pipe it is printed again when it
// changes.
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../kernel/errors.ts";
import type { Setting } from "../flags/setting-values.ts";
import { captureOutput, printNotice, redraw } from "./terminal.ts";

const REFRESH_MS = 1_000;
/** Waits this many times the duration of a refresh, to limit the load on the leader of a large cluster. */
const BACKOFF_FACTOR = 5;

export const watchSetting: Setting = {
  flags: "-w, --watch",
  description: "refresh the output until Ctrl-C",
};

/** Wraps the action of a command that has `watchSetting`. */
export function withWatch<Args extends readonly unknown[]>(
  render: (...args: Args) => Promise<void>,
): (...args: Args) => Promise<void> {
  return async (...args) => {
    // Commander passes the flags and the command as the last two arguments.
    const flags = args.at(-2);
    const isWatched = typeof flags === "object" && flags !== null && "watch" in flags && flags.watch === true;
    if (isWatched && ("at" in flags || "log" in flags))
      throw new Error("--watch follows the running cluster, so it cannot be combined with --at or --log");
    if (isWatched) await watch(() => render(...args));
    else await render(...args);
  };
}

async function watch(render: () => Promise<void>): Promise<never> {
  let before = await captureOutput(render);
  redraw(before);
  for (let durationMs = 0; ;) {
    await sleep(Math.max(REFRESH_MS, durationMs * BACKOFF_FACTOR));
    const startedMs = performance.now();
    try {
      const now = await captureOutput(render);
      if (now !== before) redraw(now);
      before = now;
    } catch (error) {
      // Keep watching: a leader election may be in progress.
      printNotice(errorMessage(error));
      before = "";
    }
    durationMs = performance.now() - startedMs;
  }
}
