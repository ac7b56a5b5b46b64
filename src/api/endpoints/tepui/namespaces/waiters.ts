// Holds the requests that wait for a change of the namespaces, so that frameworks need not poll the list.
import type { ServerResponse } from "node:http";
import type { Clock } from "../../../../kernel/ports.ts";
import { NAMESPACES_HOLD_MS } from "../../../limits.ts";

export class NamespaceWaiters {
  readonly #clock: Pick<Clock, "after">;
  readonly #waiting = new Set<() => void>();

  constructor(clock: Pick<Clock, "after">) {
    this.#clock = clock;
  }

  /** Resolves after `wake`, after NAMESPACES_HOLD_MS, or when the client has disconnected. */
  wait(response: ServerResponse): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        this.#waiting.delete(finish);
        resolve();
      };
      const timer = this.#clock.after(NAMESPACES_HOLD_MS, finish);
      this.#waiting.add(finish);
      response.once("close", finish);
    });
  }

  wake(): void {
    for (const finish of this.#waiting) finish();
  }
}
