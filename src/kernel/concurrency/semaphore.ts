// A FIFO semaphore. Queueing takes constant time, because tens of thousands of acknowledgements may be waiting.

interface Waiter {
  readonly resume: () => void;
  next: Waiter | null;
}

/** Limits the number of concurrent operations. Waiters resume in order. */
export class Semaphore {
  readonly #permits: number;
  #inUse = 0;
  #first: Waiter | null = null;
  #last: Waiter | null = null;

  constructor(permits: number) {
    this.#permits = permits;
  }

  /** Runs `work` as soon as a permit is free. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#inUse < this.#permits) this.#inUse++;
    else await new Promise<void>((resume) => this.#enqueue(resume));
    try {
      return await work();
    } finally {
      this.#release();
    }
  }

  #enqueue(resume: () => void): void {
    const waiter: Waiter = { resume, next: null };
    if (this.#last === null) this.#first = waiter;
    else this.#last.next = waiter;
    this.#last = waiter;
  }

  /** Hands the permit to the oldest waiter. */
  #release(): void {
    const waiter = this.#first;
    if (waiter === null) {
      this.#inUse--;
      return;
    }
    this.#first = waiter.next;
    if (this.#first === null) this.#last = null;
    waiter.resume();
  }
}
