// The outcome of a run. The first failure or an interrupt stops the run.

import type { EventLoop } from "../../src/testkit/virtual/event-loop.ts";
import type { CheckFailure } from "../checkers/check.ts";
import { toCheckFailure } from "../checkers/masters-stay-up.ts";

export class Verdict {
  readonly #loop: EventLoop;
  /** Null until a check fails. */
  failure: CheckFailure | null = null;
  interrupted = false;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  /** Records an exception from the action as a failure. */
  guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(toCheckFailure("checker", error));
    }
  }

  fail(failure: CheckFailure): void {
    this.failure ??= failure;
    this.#loop.stop();
  }

  interrupt(): void {
    this.interrupted = true;
    this.#loop.stop();
  }

  isDone(): boolean {
    return this.failure !== null || this.interrupted;
  }
}
