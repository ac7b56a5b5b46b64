// Submits a bounded number of registrations at a time. After a failover, a framework's call then waits for those, and not
// for every agent that has connected.
import { createQueue, type Queue } from "../../master/leader/queue.ts";
import { AGENT_REGISTRATIONS_IN_FLIGHT_MAX } from "../limits.ts";

/** Must call `done` once, which it may do at once. */
type Submit = (done: () => void) => void;

export class RegistrationQueue {
  readonly #waiting: Queue<Submit> = createQueue();
  #inFlight = 0;
  #isSubmitting = false;

  add(submit: Submit): void {
    this.#waiting.push(submit);
    this.#submitWaiting();
  }

  /** Not recursive, because a master that has lost its leadership fails every registration at once. */
  #submitWaiting(): void {
    if (this.#isSubmitting) return;
    this.#isSubmitting = true;
    while (this.#waiting.size() > 0 && this.#inFlight < AGENT_REGISTRATIONS_IN_FLIGHT_MAX) {
      this.#inFlight++;
      this.#waiting.shift()(this.#onDone);
    }
    this.#isSubmitting = false;
  }

  readonly #onDone = (): void => {
    this.#inFlight--;
    this.#submitWaiting();
  };
}
