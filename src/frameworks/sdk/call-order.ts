// Orders the calls that control offers. Calls use several connections, so a busy master may read a later call first. A
// REVIVE that overtook an earlier SUPPRESS or DECLINE would be undone by it, and the framework would get no offers.
import { Turns } from "./turns.ts";

export class CallOrder {
  /** Serializes SUPPRESS, REVIVE and UPDATE_FRAMEWORK. */
  readonly #turns = new Turns(1);
  /** In-flight calls that install offer filters. */
  readonly #refusals = new Set<Promise<void>>();

  /** Tracks an ACCEPT or DECLINE. These calls never wait for others. */
  refuse(call: Promise<void>): Promise<void> {
    const forget = (): void => void this.#refusals.delete(call);
    this.#refusals.add(call);
    call.then(forget, forget);
    return call;
  }

  prefer(call: () => Promise<void>): Promise<void> {
    return this.#turns.take(call);
  }

  /** REVIVE clears offer filters, so it waits for the in-flight calls that install them. */
  revive(call: () => Promise<void>): Promise<void> {
    return this.#turns.take(async () => {
      await Promise.allSettled(this.#refusals);
      await call();
    });
  }
}
