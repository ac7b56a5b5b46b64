// Detaches other listeners for uncaught errors while simulations run. A simulation reports such errors itself; a test
// runner would report them again for every run during shrinking.

const EVENTS = ["unhandledRejection", "uncaughtException"] as const;
type Listener = (...words: unknown[]) => void;

/** Stays attached between runs, because Node exits on an uncaught error that has no listener. */
const nobody: Listener = () => undefined;

class OtherListeners {
  #simulations = 0;
  #taken: readonly (readonly [(typeof EVENTS)[number], Listener])[] = [];

  async without<Value>(work: () => Promise<Value>): Promise<Value> {
    if (this.#simulations++ === 0) this.#take();
    try {
      return await work();
    } finally {
      if (--this.#simulations === 0) this.#giveBack();
    }
  }

  #take(): void {
    this.#taken = EVENTS.flatMap((event) =>
      process
        .listeners(event as "uncaughtException")
        .map((listener) => [event, listener as Listener] as const),
    );
    for (const [event, listener] of this.#taken) process.off(event, listener);
    for (const event of EVENTS) process.on(event, nobody);
  }

  #giveBack(): void {
    for (const event of EVENTS) process.off(event, nobody);
    for (const [event, listener] of this.#taken) process.on(event, listener);
    this.#taken = [];
  }
}

/** Shared, because simulations may run concurrently. */
const others = new OtherListeners();

/** Runs `work` with all other listeners for uncaught errors detached. */
export function withoutOtherListeners<Value>(work: () => Promise<Value>): Promise<Value> {
  return others.without(work);
}
