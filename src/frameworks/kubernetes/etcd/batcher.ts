// Shares one round trip to the masters among concurrent requests.

export class Batcher {
  readonly #run: () => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(run: () => Promise<void>) {
    this.#run = run;
  }

  /** Resolves after a run that started after this call. Runs do not overlap. After one has failed, all calls reject. */
  next(): Promise<void> {
    this.#next ??= this.#last.then(() => {
      this.#next = undefined;
      return this.#run();
    });
    this.#last = this.#next;
    return this.#next;
  }
}
