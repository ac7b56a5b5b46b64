// Detaches other listeners for uncaught errors while simulations run. A simulation reports such errors itself; a test
// runner would report them again for every run during shrinking.

const EVENTS = ["unhandledRejection", "uncaughtException"] as const;
type Listener = (...args: unknown[]) => void;

/** Stays attached between runs, because Node exits on an uncaught error that has no listener. */
const ignore: Listener = () => undefined;

class OtherListeners {
  #simulations = 0;
  #detached: readonly (readonly [(typeof EVENTS)[number], Listener])[] = [];

  async without<Value>(work: () => Promise<Value>): Promise<Value> {
    if (this.#simulations++ === 0) this.#detach();
    try {
      return await work();
    } finally {
      if (--this.#simulations === 0) this.#reattach();
    }
  }

  #detach(): void {
    this.#detached = EVENTS.flatMap((event) =>
      process
        .listeners(event as "uncaughtException")
        .map((listener) => [event, listener as Listener] as const),
    );
    for (const [event, listener] of this.#detached) process.off(event, listener);
    for (const event of EVENTS) process.on(event, ignore);
  }

  #reattach(): void {
    for (const event of EVENTS) process.off(event, ignore);
    for (const [event, listener] of this.#detached) process.on(event, listener);
    this.#detached = [];
  }
}

/** Shared, because simulations may run concurrently. */
const others = new OtherListeners();

/** Runs `work` with all other listeners for uncaught errors detached. */
export function withoutOtherListeners<Value>(work: () => Promise<Value>): Promise<Value> {
  return others.without(work);
}
