// Persist, then act: a step's actions are sent, and its client gets a response, only after its entries are in the store.
// The core keeps stepping during a write, and the output of those steps is batched into the next write.
import { type Deferred, deferred } from "../../kernel/deferred.ts";
import { toError } from "../../kernel/errors.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import { termEnded } from "./errors.ts";

export interface StepOutput<Entry, Action> {
  readonly entries: readonly Entry[];
  readonly actions: readonly Action[];
}

export interface OutboxOptions<Entry, Action> {
  /** Receives one group for each output that has entries. */
  persist(groups: readonly (readonly Entry[])[], onBehalfOf: readonly UserRequest[]): Promise<void>;
  /** Receives the actions of one batch, in order. */
  send(actions: readonly Action[]): void;
  /** Limits a batch, so that its actions do not wait for a long backlog. A larger output is a batch by itself. */
  readonly batchEntriesMax?: number | undefined;
}

interface Queued<Entry, Action> extends StepOutput<Entry, Action> {
  readonly sent: Deferred<void>;
}

export class Outbox<Entry, Action> {
  readonly #options: OutboxOptions<Entry, Action>;
  readonly #queue: Queued<Entry, Action>[] = [];
  readonly #auditRequests: UserRequest[] = [];
  #isFlushing = false;
  #error: Error | undefined;

  constructor(options: OutboxOptions<Entry, Action>) {
    this.#options = options;
  }

  /** Set once the outbox is closed or a write has failed. The core must then reject all input with this error. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Resolves when the entries are persisted and the actions are sent. The promise may be ignored. */
  add({ entries, actions }: StepOutput<Entry, Action>): Promise<void> {
    const sent = deferred();
    if (this.#error === undefined) this.#queue.push({ entries, actions, sent });
    else sent.reject(this.#error);
    if (!this.#isFlushing) void this.#flush();
    return sent.promise;
  }

  /** Adds the request to the audit log with the next write. */
  audit(request: UserRequest): void {
    this.#auditRequests.push(request);
  }

  /** Rejects all pending steps, including those whose write is in progress. No action is sent afterwards. */
  close(cause?: Error): void {
    this.#error ??= termEnded(cause);
    for (const { sent } of this.#queue.splice(0)) sent.reject(this.#error);
  }

  async #flush(): Promise<void> {
    this.#isFlushing = true;
    // Lets the other steps of this event-loop tick join the batch.
    await Promise.resolve();
    while (this.#queue.length > 0) {
      const batch = this.#nextBatch();
      await this.#persist(batch);
      if (this.#error !== undefined) break;
      this.#queue.splice(0, batch.length);
      this.#options.send(batch.flatMap(({ actions }) => actions));
      for (const { sent } of batch) sent.resolve();
    }
    this.#isFlushing = false;
  }

  #nextBatch(): readonly Queued<Entry, Action>[] {
    const { batchEntriesMax = Number.POSITIVE_INFINITY } = this.#options;
    let [count, size] = [0, 0];
    for (const { entries } of this.#queue) {
      size += entries.length;
      if (count > 0 && size > batchEntriesMax) break;
      count++;
    }
    return this.#queue.slice(0, count);
  }

  async #persist(batch: readonly Queued<Entry, Action>[]): Promise<void> {
    const groups = batch.map(({ entries }) => entries).filter((entries) => entries.length > 0);
    try {
      if (groups.length > 0) await this.#options.persist(groups, this.#auditRequests.splice(0));
    } catch (error) {
      this.close(toError(error));
    }
  }
}
