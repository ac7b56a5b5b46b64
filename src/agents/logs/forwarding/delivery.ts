// Sends the backlog to one collector, at least once. Tasks share a batch until a working collector refuses it. Each of them is then
// isolated: it has requests and a backoff of its own, so that its lines cannot block or drop those of another task.
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Clock, Logger, Random } from "../../../kernel/ports.ts";
import type { Backlog, Batch } from "./backlog.ts";
import { Backoff } from "./backoff.ts";
import { Isolation } from "./isolation.ts";
import {
  FORWARD_BATCH_MS_MIN,
  FORWARD_ISOLATED_MS,
  FORWARD_ISOLATED_REQUEST_MS_MIN,
  FORWARD_ISOLATED_REQUESTS_MAX,
} from "./limits.ts";
import type { Attributes, Exporter, Failure, LogRecord } from "./model.ts";
import { CollectorRefusal } from "./otlp.ts";

interface DeliveryOptions {
  readonly backlog: Backlog;
  readonly send: Exporter;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  onSent(lines: number): void;
  /** @param tasks the lines belong to at least one of them */
  onRejected(tasks: readonly Attributes[], lines: number, failure: Failure | null): void;
}

/** JSON, so that it also passes a collector that parses every line. */
const PROBE = JSON.stringify({
  message: "A request was refused. This record tests whether the collector works.",
});

export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #ended = new AbortController();
  /** By the source's id. */
  readonly #isolated = new Map<string, Isolation>();
  readonly #workers = new Set<Promise<void>>();
  readonly #backoff: Backoff;
  #shared: Promise<void> | null = null;
  /** The shared batch that the next request, a probe, is about. */
  #refused: Batch | null = null;
  /** Why the shared batch is not accepted. */
  outage: string | null = null;

  constructor(options: DeliveryOptions) {
    this.#options = options;
    this.#backoff = new Backoff(options);
  }

  /** The isolated tasks whose lines wait. */
  get blocked(): readonly Isolation[] {
    return [...this.#isolated.values()].filter(({ blockedBy }) => blockedBy !== null);
  }

  /** Starts the requests that are due. */
  wake(): void {
    for (const id of this.#isolated.keys()) if (!this.#options.backlog.has(id)) this.#isolated.delete(id);
    this.#shared ??= this.#sendShared().finally(() => {
      this.#shared = null;
    });
    this.#startWorkers();
  }

  async idle(): Promise<void> {
    await this.#shared;
    await Promise.all(this.#workers);
  }

  end(): void {
    this.#ended.abort();
  }

  async #sendShared(): Promise<void> {
    const { backlog } = this.#options;
    while (!this.#ended.signal.aborted && this.#backoff.isDue) {
      if (this.#refused !== null) {
        await this.#probeCollector(this.#refused);
        continue;
      }
      const batch = backlog.nextBatch(backlog.ids.filter((id) => !this.#isolated.has(id)));
      const pause = batch.isFull && delay(this.#options.clock, FORWARD_BATCH_MS_MIN);
      const failure = await this.#deliver(batch);
      if (failure === null || failure.kind === "invalid") {
        [this.outage, this.#backoff.waits] = [null, 0];
        if (failure !== null) this.#isolate(batch);
        if (!batch.isFull) return;
        await pause;
      } else this.#onFailure(batch, failure);
    }
  }

  /** Most failures pass, so only a repeated one is probed. */
  #onFailure(batch: Batch, failure: Failure): void {
    const { text } = failure;
    if (text !== this.outage && !this.#ended.signal.aborted)
      this.#options.logger.warn("cannot forward logs", { error: text });
    this.#refused = this.outage === null ? null : batch;
    this.outage = text;
    if (this.#refused === null) this.#backoff.wait(failure);
    else this.#backoff.honor(failure);
  }

  /** The attributes are those of the agent and of a task in turn, because the collector may refuse either. */
  async #probeCollector(batch: Batch): Promise<void> {
    this.#refused = null;
    const { records } = batch;
    const like = records[this.#options.random.uint32() % records.length];
    if (like === undefined) return;
    const own = { "service.name": "tepui", "host.name": like.resource["host.name"] ?? "" };
    const timeMs = Math.floor(this.#options.clock.wallMs());
    const first = records.find(({ resource }) => resource === like.resource) ?? like;
    const failure = await this.#probe(
      this.#backoff.waits % 2 === 0 ? first : { ...like, resource: own, timeMs },
    );
    if (failure !== null) return this.#backoff.wait(failure);
    [this.outage, this.#backoff.waits] = [null, 0];
    this.#isolate(batch);
  }

  #isolate({ sources }: Batch, untilMs = 0): void {
    for (const [id, resource] of sources) {
      const task = this.#isolated.get(id) ?? new Isolation(resource, new Backoff(this.#options));
      task.untilMs = Math.max(task.untilMs, untilMs);
      this.#isolated.set(id, task);
    }
    this.#startWorkers();
  }

  #startWorkers(): void {
    while (this.#isolated.size > 0 && this.#workers.size < FORWARD_ISOLATED_REQUESTS_MAX) {
      const worker = this.#work().finally(() => this.#workers.delete(worker));
      this.#workers.add(worker);
    }
  }

  /** The task that has been due for longest is next, and a newly isolated one precedes all others. */
  async #work(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      let next: { readonly id: string; readonly task: Isolation } | undefined;
      for (const [id, task] of this.#isolated)
        if (!task.isSending && task.backoff.retryAtMs < (next?.task.backoff.retryAtMs ?? Infinity))
          next = { id, task };
      if (!next?.task.backoff.isDue) return;
      next.task.isSending = true;
      await this.#sendIsolated(next.id, next.task);
      next.task.isSending = false;
    }
  }

  async #sendIsolated(id: string, task: Isolation): Promise<void> {
    const { backlog, clock } = this.#options;
    const batch = backlog.nextBatch([id], task.lines);
    const [first] = batch.records;
    // All workers together send no more than the shared batches do.
    const pauseMs = batch.share * FORWARD_BATCH_MS_MIN * FORWARD_ISOLATED_REQUESTS_MAX;
    const pause = first && delay(this.#options.clock, Math.max(pauseMs, FORWARD_ISOLATED_REQUEST_MS_MIN));
    if (task.needsProbe && first !== undefined) task.onProbed(await this.#probe(first));
    else {
      const failure = await this.#deliver(batch);
      if (failure === null) task.onAccepted(batch.isFull);
      else if (task.onRefused(failure, batch.records.length)) this.#settle(batch, 1, failure);
      if (failure === null && !batch.isFull && task.untilMs <= clock.monotonicMs()) this.#isolated.delete(id);
    }
    await pause;
  }

  async #deliver(batch: Batch): Promise<Failure | null> {
    const outcome = batch.records.length === 0 ? 0 : await this.#request(batch.records);
    if (typeof outcome !== "number") return outcome;
    this.#settle(batch, outcome, null);
    return null;
  }

  /** A partial success does not say which lines were rejected. The isolation reveals the task of the next ones. */
  #settle(batch: Batch, rejected: number, failure: Failure | null): void {
    const { onSent, onRejected, clock } = this.#options;
    batch.commit();
    onSent(batch.records.length - rejected);
    if (rejected === 0) return;
    onRejected([...batch.sources.values()], rejected, failure);
    this.#isolate(batch, clock.monotonicMs() + FORWARD_ISOLATED_MS);
  }

  /** A collector that rejects the probe as invalid still works. */
  async #probe(like: LogRecord): Promise<Failure | null> {
    const outcome = await this.#request([{ ...like, stream: "tepui", text: PROBE }]);
    return typeof outcome === "number" || outcome.kind === "invalid" ? null : outcome;
  }

  async #request(records: readonly LogRecord[]): Promise<number | Failure> {
    try {
      return await this.#options.send(records, this.#ended.signal);
    } catch (error) {
      if (error instanceof CollectorRefusal) return error.failure;
      // A request that the agent itself has aborted counts as throttled, so that it drops no line.
      const kind = this.#ended.signal.aborted ? "throttled" : "unknown";
      return { kind, text: errorMessage(error), retryAfterMs: 0 };
    }
  }
}
