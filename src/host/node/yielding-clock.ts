// The clock of a master's decisions. Its immediate actions let the connections that are waiting go first.
import { acceptBursts } from "../../http/connections/process-pool.ts";
import type { Clock } from "../../kernel/ports.ts";
import { nodeClock } from "./clock.ts";

export const yieldingClock: Clock = {
  ...nodeClock,
  after(delayMs, action) {
    if (delayMs > 0) return nodeClock.after(delayMs, action);
    let isCanceled = false;
    acceptBursts.defer(() => {
      if (!isCanceled) action();
    });
    return {
      cancel() {
        isCanceled = true;
      },
    };
  },
};
