// Waits until an agent has applied the changes of the cluster network that it was sent.
import type { Clock } from "../../kernel/ports.ts";
import { NETWORK_BARRIER_TIMEOUT_MS } from "../limits.ts";

export class Barriers {
  readonly #send: (barrier: number) => void;
  readonly #clock: Pick<Clock, "after">;
  readonly #waiting = new Map<number, () => void>();
  #last = 0;
  /** The agent has missed a deadline, and has confirmed nothing since. */
  #isLagging = false;

  constructor(send: (barrier: number) => void, clock: Pick<Clock, "after">) {
    this.#send = send;
    this.#clock = clock;
  }

  /** Gives up on an agent that does not respond, and then does not wait for it again until it has. */
  pass(): Promise<void> {
    // An agent that lags confirms the barrier that it missed when it catches up.
    if (this.#isLagging) return Promise.resolve();
    const barrier = ++this.#last;
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        this.#waiting.delete(barrier);
        resolve();
      };
      const timer = this.#clock.after(NETWORK_BARRIER_TIMEOUT_MS, () => {
        this.#isLagging = true;
        finish();
      });
      this.#waiting.set(barrier, finish);
      this.#send(barrier);
    });
  }

  confirm(barrier: number): void {
    this.#isLagging = false;
    this.#waiting.get(barrier)?.();
  }
}
