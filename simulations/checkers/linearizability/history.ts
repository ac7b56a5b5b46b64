// Records client calls and responses for the linearizability checker. Works for simulated clients in one process and
// for clients in separate processes.
import type { Operation, OperationResponse } from "./linearizability.ts";

/** A call in flight. Only the first outcome counts. A call without an outcome may or may not have taken effect. */
export interface PendingCall<Out> {
  completed(output: Out): void;
  /** The call definitely has no effect, for example because the member is not the leader. */
  rejected(): void;
}

export class History<In, Out> {
  readonly #now: () => number;
  readonly #slots: (Operation<In, Out> | null)[] = [];

  /**
   * @param now a clock shared by all clients. The default is a logical counter, which is more precise than any real
   * clock if all clients are in one process.
   */
  constructor(now: () => number = counter()) {
    this.#now = now;
  }

  /** Call this before sending the request. */
  call(client: string, key: string, input: In): PendingCall<Out> {
    const slot = this.#slots.length;
    const operation: Operation<In, Out> = { client, key, input, callAt: this.#now(), response: null };
    this.#slots.push(operation);
    let open = true;
    const close = (response: OperationResponse<Out> | null) => {
      this.#slots[slot] = response === null ? null : { ...operation, response };
      open = false;
    };
    return {
      completed: (output) => {
        if (open) close({ output, returnAt: this.#now() });
      },
      rejected: () => {
        if (open) close(null);
      },
    };
  }

  /** Returns all calls except rejected ones, in call order. Calls in flight have no response. */
  operations(): readonly Operation<In, Out>[] {
    return this.#slots.filter((slot) => slot !== null);
  }
}

function counter(): () => number {
  let last = 0;
  return () => ++last;
}
