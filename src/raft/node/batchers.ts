// Batches the proposals and reads of one event-loop tick, so that they share one append per follower, one write and one
// heartbeat round.
import { asIndex, type LogIndex } from "../../kernel/ids.ts";
import { ENTRY_MEMORY_BYTES, PENDING_WRITES_MAX, QUEUED_READS_MAX } from "../limits.ts";

/** Holds accepted payloads that have an index but have not been passed to the core yet. */
export class ProposalBatcher {
  private payloads: Uint8Array[] = [];
  private bytes = 0;
  private scheduled = false;
  private readonly submit: (payloads: readonly Uint8Array[]) => void;
  private readonly pendingWrites: () => number;

  /**
   * @param submit passes payloads to the core
   * @param pendingWrites returns the number of writes that are not durable yet
   */
  constructor(submit: (payloads: readonly Uint8Array[]) => void, pendingWrites: () => number) {
    this.submit = submit;
    this.pendingWrites = pendingWrites;
  }

  pendingBytes(): number {
    return this.bytes;
  }

  /**
   * @param last the last index of the core's log
   * @returns the index that the payload will have
   */
  add(payload: Uint8Array, last: LogIndex): LogIndex {
    this.payloads.push(payload);
    this.bytes += payload.length + ENTRY_MEMORY_BYTES;
    if (!this.scheduled) {
      this.scheduled = true;
      void Promise.resolve().then(() => {
        this.scheduled = false;
        this.flush();
      });
    }
    return asIndex(last + this.payloads.length);
  }

  /** Submits the batch. With too many pending writes it keeps growing instead, unless `force` is set. */
  flush(force = false): void {
    if (this.payloads.length === 0) return;
    if (!force && this.pendingWrites() >= PENDING_WRITES_MAX) return;
    const payloads = this.payloads;
    this.clear();
    this.submit(payloads);
  }

  /** Drops the batch after leadership is lost. */
  clear(): void {
    this.payloads = [];
    this.bytes = 0;
  }
}

export class ReadIndexError extends Error {
  readonly reason: "not-leader" | "overloaded" | "stopped";

  constructor(reason: "not-leader" | "overloaded" | "stopped") {
    super(`the read cannot be confirmed: ${reason}`);
    this.name = "ReadIndexError";
    this.reason = reason;
  }
}

interface PendingRead {
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: ReadIndexError) => void;
}

/** A read waits to be submitted, then for its heartbeat round, then for its index to be applied. */
export class ReadBatcher {
  private readonly submit: (ids: readonly number[]) => void;
  private readonly appliedIndex: () => LogIndex;
  private nextId = 1;
  private scheduled = false;
  private queued: number[] = [];
  private inflight = 0;
  private readonly reads: Map<number, PendingRead> = new Map();
  private confirmed: { readonly index: LogIndex; readonly read: PendingRead }[] = [];

  constructor(submit: (ids: readonly number[]) => void, appliedIndex: () => LogIndex) {
    this.submit = submit;
    this.appliedIndex = appliedIndex;
  }

  add(): Promise<LogIndex> {
    if (this.reads.size + this.confirmed.length >= QUEUED_READS_MAX)
      return Promise.reject(new ReadIndexError("overloaded"));
    return new Promise((resolve, reject) => {
      const id = this.nextId++;
      this.reads.set(id, { resolve, reject });
      this.queued.push(id);
      this.schedule();
    });
  }

  /** Handles the core's result for one read. */
  settle(
    id: number,
    outcome: { ok: true; index: LogIndex } | { ok: false; reason: ReadIndexError["reason"] },
  ): void {
    const read = this.reads.get(id);
    if (read === undefined) return;
    this.reads.delete(id);
    this.inflight--;
    if (outcome.ok) this.confirmed.push({ index: outcome.index, read });
    else read.reject(new ReadIndexError(outcome.reason));
    if (this.inflight === 0) this.schedule();
    this.release();
  }

  /** Resolves the confirmed reads whose index is applied. */
  release(): void {
    if (this.confirmed.length === 0) return;
    const applied = this.appliedIndex();
    const ready = this.confirmed.filter(({ index }) => index <= applied);
    this.confirmed = this.confirmed.filter(({ index }) => index > applied);
    for (const { index, read } of ready) read.resolve(index);
  }

  /** Rejects all pending reads. */
  stop(): void {
    const pending = [...this.reads.values(), ...this.confirmed.map(({ read }) => read)];
    this.reads.clear();
    this.confirmed = [];
    for (const read of pending) read.reject(new ReadIndexError("stopped"));
  }

  private schedule(): void {
    if (this.scheduled || this.queued.length === 0 || this.inflight > 0) return;
    this.scheduled = true;
    void Promise.resolve().then(() => {
      this.scheduled = false;
      const ids = this.queued;
      this.queued = [];
      this.inflight += ids.length;
      if (ids.length > 0) this.submit(ids);
    });
  }
}
