// Orders the calls that control offers. Calls use several connections, so a busy master may read a later call first. A
// REVIVE that overtook an earlier SUPPRESS or DECLINE would be undone by it, and the framework would get no offers.
import { FrameworkError } from "../errors.ts";
import { Semaphore } from "../semaphore.ts";

/** The calls of one subscription. */
export class CallOrder {
  /** Serializes SUPPRESS, REVIVE, REQUEST and UPDATE_FRAMEWORK. */
  readonly #mutex = new Semaphore(1);
  /** In-flight calls that install offer filters. */
  readonly #filterCalls = new Set<Promise<void>>();
  #isClosed = false;

  /** Rejects the calls that still wait. They would otherwise undo later calls of the next subscription. */
  close(): void {
    this.#isClosed = true;
  }

  /** Tracks an ACCEPT or DECLINE. These calls never wait for others. */
  trackFilterCall(call: Promise<void>): Promise<void> {
    const untrack = (): void => void this.#filterCalls.delete(call);
    this.#filterCalls.add(call);
    call.then(untrack, untrack);
    return call;
  }

  serialize(call: () => Promise<void>): Promise<void> {
    return this.#mutex.run(() => this.#unlessClosed(call));
  }

  /**
   * Waits for the ACCEPT and DECLINE calls in flight. REVIVE clears the filters that they install, and REQUEST replaces
   * the demand that their launches reduce.
   */
  afterFilterCalls(call: () => Promise<void>): Promise<void> {
    return this.#mutex.run(async () => {
      await Promise.allSettled(this.#filterCalls);
      await this.#unlessClosed(call);
    });
  }

  #unlessClosed(call: () => Promise<void>): Promise<void> {
    if (this.#isClosed)
      throw new FrameworkError("not-connected", "the subscription ended before the call was sent");
    return call();
  }
}
