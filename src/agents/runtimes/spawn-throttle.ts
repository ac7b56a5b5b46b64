// Limits spawns to one per event-loop tick, so that the agent can serve masters and executors in between. A spawn
// blocks the event loop until exec, which can take most of a second on a busy host.

export class SpawnThrottle {
  #last: Promise<void> = Promise.resolve();

  /** Resolves in a different tick for each caller. */
  pass(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => setImmediate(resolve)));
    return this.#last;
  }
}
