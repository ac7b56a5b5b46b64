// A state machine of named registers. It reports a running digest, so that any two members can be compared at any
// index.
import type { LogIndex, Term } from "../../../src/kernel/ids.ts";
import { decodeMembership } from "../../../src/master/storage/membership-header.ts";
import type { Entry, RoleStatus, SnapshotMeta, StateMachine } from "../../../src/raft/index.ts";

export interface MachineObserver {
  applied(index: LogIndex, digest: number): void;
  /** The state was replaced by a snapshot as of this index. */
  restored(index: LogIndex, digest: number): void;
  roleChanged(status: RoleStatus): void;
}

/** A client waiting for the entry at an index. Its write succeeded if the entry has this term. */
export interface Waiter {
  readonly term: Term;
  settle(applied: boolean): void;
}

interface Content {
  readonly index: number;
  readonly digest: number;
  readonly values: readonly (readonly [string, number])[];
  readonly pad: string;
}

const utf8 = { encode: new TextEncoder(), decode: new TextDecoder() };

/**
 * Encodes a write as an entry's payload.
 * @param pad the number of padding bytes
 */
export function encodeWrite(key: string, value: number, pad: number): Uint8Array {
  return utf8.encode.encode(`${key} ${value} ${"x".repeat(pad)}`);
}

export class RegisterMachine implements StateMachine {
  readonly values = new Map<string, number>();
  index = 0;
  digest = 0;
  readonly #observer: MachineObserver;
  readonly #isInternal: (entry: Entry) => boolean;
  readonly #waiting = new Map<LogIndex, Waiter[]>();

  /** @param isInternal true for Raft's internal entries, which the state machine skips */
  constructor(observer: MachineObserver, isInternal: (entry: Entry) => boolean) {
    this.#observer = observer;
    this.#isInternal = isInternal;
  }

  /** Settles when the entry at this index is applied, and never if a snapshot covers it instead. */
  wait(index: LogIndex, waiting: Waiter): void {
    const others = this.#waiting.get(index);
    if (others === undefined) this.#waiting.set(index, [waiting]);
    else others.push(waiting);
  }

  applyCommitted(entries: readonly Entry[]): void {
    for (const entry of entries) this.#apply(entry);
  }

  async restore(_meta: SnapshotMeta, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces: Uint8Array[] = [];
    for await (const chunk of chunks) pieces.push(chunk);
    const bytes = Buffer.concat(pieces);
    const content = utf8.decode.decode(bytes.subarray(decodeMembership(bytes).end));
    const { index, digest, values } = JSON.parse(content) as Content;
    this.values.clear();
    for (const [key, value] of values) this.values.set(key, value);
    this.index = index;
    this.digest = digest;
    this.#observer.restored(index as LogIndex, digest);
  }

  onRoleChange(status: RoleStatus): void {
    this.#observer.roleChanged(status);
  }

  /** Yields the whole state in chunks. */
  *snapshot(padBytes: number): Generator<Uint8Array> {
    const { index, digest } = this;
    const content: Content = { index, digest, values: [...this.values], pad: "p".repeat(padBytes) };
    const bytes = utf8.encode.encode(JSON.stringify(content));
    for (let at = 0; at < bytes.length; at += 1_000) yield bytes.subarray(at, at + 1_000);
  }

  #apply(entry: Entry): void {
    this.index = entry.index;
    this.digest = nextDigest(this.digest, entry);
    if (!this.#isInternal(entry)) {
      const [key = "", value] = utf8.decode.decode(entry.payload).split(" ");
      this.values.set(key, Number(value));
    }
    this.#observer.applied(entry.index, this.digest);
    const waiting = this.#waiting.get(entry.index);
    if (waiting === undefined) return;
    this.#waiting.delete(entry.index);
    for (const { term, settle } of waiting) settle(term === entry.term);
  }
}

/** The prefix of a payload that identifies the write. The rest is padding. */
const PAYLOAD_PREFIX_BYTES = 32;

/** FNV-1a over the previous digest, the entry's position and its payload prefix. */
function nextDigest(digest: number, { index, term, payload }: Entry): number {
  let hash = Math.imul(Math.imul(digest ^ index, 0x01000193) ^ term, 0x01000193);
  for (const byte of payload.subarray(0, PAYLOAD_PREFIX_BYTES)) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash >>> 0;
}
