// `--watch`: reruns a command periodically. On a terminal the output is redrawn; in a pipe it is printed again when it
// changes.
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf, type Setting } from "./setting-values.ts";
import { gathered, showAnew, tell } from "./terminal.ts";

const LOOK_MS = 1_000;
/** Waits this many times the duration of a refresh, to limit the load on the leader of a large cluster. */
const REST_PER_LOOK = 5;

export const watchSetting: Setting = {
  flags: "-w, --watch",
  description: "refresh the output until Ctrl-C",
};

/** Wraps the action of a command that has `watchSetting`. */
export function watched<Words extends readonly unknown[]>(
  look: (...words: Words) => Promise<void>,
): (...words: Words) => Promise<void> {
  return async (...words) => {
    // Commander passes the flags and the command as the last two arguments.
    const flags = words.at(-2);
    const isWatched = typeof flags === "object" && flags !== null && "watch" in flags && flags.watch === true;
    if (isWatched) await watch(() => look(...words));
    else await look(...words);
  };
}

async function watch(look: () => Promise<void>): Promise<never> {
  let before = await gathered(look);
  showAnew(before);
  for (let took = 0; ; ) {
    await sleep(Math.max(LOOK_MS, took * REST_PER_LOOK));
    const began = performance.now();
    try {
      const now = await gathered(look);
      if (now !== before) showAnew(now);
      before = now;
    } catch (error) {
      // Keep watching: a leader election may be in progress.
      tell(messageOf(error));
      before = "";
    }
    took = performance.now() - began;
  }
}
