// A FIFO semaphore. Queueing takes constant time, because tens of thousands of acknowledgements may be waiting.

interface Waiting {
  readonly begin: () => void;
  next: Waiting | null;
}

export class Turns {
  readonly #places: number;
  #taken = 0;
  #first: Waiting | null = null;
  #last: Waiting | null = null;

  constructor(places: number) {
    this.#places = places;
  }

  /** Runs `work` as soon as a permit is free. */
  async take<T>(work: () => Promise<T>): Promise<T> {
    if (this.#taken < this.#places) this.#taken++;
    else await new Promise<void>((begin) => this.#wait(begin));
    try {
      return await work();
    } finally {
      this.#leave();
    }
  }

  #wait(begin: () => void): void {
    const waiting: Waiting = { begin, next: null };
    if (this.#last === null) this.#first = waiting;
    else this.#last.next = waiting;
    this.#last = waiting;
  }

  /** Hands the permit to the oldest waiter. */
  #leave(): void {
    const waiting = this.#first;
    if (waiting === null) {
      this.#taken--;
      return;
    }
    this.#first = waiting.next;
    if (this.#first === null) this.#last = null;
    waiting.begin();
  }
}
