// The keys in memory, in sorted order, with their recent history. Each revision changes exactly one key.
import { HISTORY_BYTES_MAX, HISTORY_REVISIONS_MAX, OBJECT_OVERHEAD_BYTES } from "./limits.ts";
import type { KeyRange, KeyValue } from "./messages.ts";

export interface Change {
  readonly name: string;
  readonly revision: number;
  /** Undefined for a deletion. */
  readonly kv: KeyValue | undefined;
  /** The key's previous change. Compaction removes the link. */
  previous: Change | undefined;
}

/** A half-open interval of names. */
export interface Interval {
  readonly start: string;
  readonly end: string;
}

/** A key as a string with one character for each byte, so that strings sort like keys. */
export function nameOf(key: Buffer): string {
  return key.toString("latin1");
}

export function intervalOf({ key, rangeEnd }: KeyRange): Interval {
  const [start, end] = [nameOf(key), nameOf(rangeEnd)];
  if (end === "") return { start, end: `${start}\0` };
  return { start, end: end === "\0" ? "\uffff" : end };
}

export function sizeOf(kv: Pick<KeyValue, "key" | "value"> | undefined): number {
  return kv === undefined ? 0 : kv.key.length + kv.value.length + OBJECT_OVERHEAD_BYTES;
}

export class Keyspace {
  /** Includes deleted keys until their deletion is compacted. */
  readonly #names: string[];
  readonly #latest = new Map<string, Change>();
  readonly #history = new Map<number, Change>();
  #revision: number;
  #compacted: number;
  #bytes = 0;
  #historyBytes = 0;

  /** History starts at `revision`. */
  constructor(kvs: readonly KeyValue[], revision: number) {
    for (const kv of kvs) {
      const name = nameOf(kv.key);
      this.#latest.set(name, { name, revision: kv.modRevision, kv, previous: undefined });
      this.#bytes += sizeOf(kv);
    }
    this.#names = [...this.#latest.keys()].sort();
    this.#revision = revision;
    this.#compacted = revision;
  }

  /** The newest revision, which may not be committed yet. */
  get revision(): number {
    return this.#revision;
  }

  /** The oldest revision that can be read or watched. */
  get compacted(): number {
    return this.#compacted;
  }

  /** The size of the current values. */
  get bytes(): number {
    return this.#bytes;
  }

  get(name: string, revision = this.#revision): KeyValue | undefined {
    let change = this.#latest.get(name);
    while (change !== undefined && change.revision > revision) change = change.previous;
    return change?.kv;
  }

  /** Returns the first `limit` keys in the interval, and counts all of them. */
  range({ start, end }: Interval, revision: number, limit: number): { kvs: KeyValue[]; count: number } {
    const kvs: KeyValue[] = [];
    let count = 0;
    for (const name of this.#names.slice(this.#indexOf(start), this.#indexOf(end))) {
      const kv = this.get(name, revision);
      if (kv !== undefined && count++ < limit) kvs.push(kv);
    }
    return { kvs, count };
  }

  changeAt(revision: number): Change | undefined {
    return this.#history.get(revision);
  }

  /** Creates the next revision. @param kv undefined deletes the key */
  apply(name: string, kv: KeyValue | undefined): void {
    const previous = this.#latest.get(name);
    const change = { name, revision: ++this.#revision, kv, previous };
    if (previous === undefined) this.#names.splice(this.#indexOf(name), 0, name);
    this.#latest.set(name, change);
    this.#history.set(change.revision, change);
    this.#bytes += sizeOf(kv) - sizeOf(previous?.kv);
    this.#historyBytes += sizeOf(previous?.kv);
  }

  /** Discards the history before the revision. */
  compact(revision: number): void {
    while (this.#compacted < revision) this.#discardOldest();
  }

  /** Compacts until the history is within its limits, but not beyond the revision. */
  trim(revision: number): void {
    const isTooLong = () =>
      this.#historyBytes > HISTORY_BYTES_MAX || this.#history.size > HISTORY_REVISIONS_MAX;
    while (this.#compacted < revision && isTooLong()) this.#discardOldest();
  }

  #discardOldest(): void {
    const change = this.#history.get(this.#compacted++);
    if (change === undefined) return;
    this.#history.delete(change.revision);
    this.#historyBytes -= sizeOf(change.previous?.kv);
    change.previous = undefined;
    if (change.kv !== undefined || this.#latest.get(change.name) !== change) return;
    this.#latest.delete(change.name);
    this.#names.splice(this.#indexOf(change.name), 1);
  }

  /** The index of the first name that is not less than this one. */
  #indexOf(name: string): number {
    let [low, high] = [0, this.#names.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#names[middle] ?? "") < name) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
