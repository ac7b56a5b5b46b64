// Invariant 1: a committed event is never lost or changed. Builds a reference log from the entries that members report
// as committed, and compares every member with it.
import type { LogIndex } from "../../../src/kernel/ids.ts";
import type { HistoryEntry } from "../../../src/master/types.ts";
import { type Entry, isInternalEntry, type RaftNode } from "../../../src/raft/index.ts";
import { decodeEntry } from "../../../src/state/codec.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("committed-log");

interface Seen {
  readonly life: Incarnation;
  commitIndex: number;
}

export class CommittedLog {
  /** The highest index that any member has reported as committed. */
  highest = 0;
  readonly #entries = new Map<number, { readonly term: number; readonly payload: Uint8Array }>();
  readonly #seen = new Map<string, Seen>();
  readonly #onCommitted: (entry: HistoryEntry) => void;

  /** @param onCommitted called in order for each entry with events, when a member first reports it as committed */
  constructor(onCommitted: (entry: HistoryEntry) => void) {
    this.#onCommitted = onCommitted;
  }

  /** Checks the member's newly committed entries. */
  observe(member: string, life: Incarnation, node: Pick<RaftNode, "readCommitted">): void {
    const seen = this.#seenBy(member, life);
    const entries = node.readCommitted((seen.commitIndex + 1) as LogIndex);
    if (entries.length === 0) return;
    for (const entry of entries) this.#compare(member, entry);
    seen.commitIndex = entries.at(-1)?.index ?? seen.commitIndex;
    this.highest = Math.max(this.highest, seen.commitIndex);
  }

  /** A restore has replaced the entries after `index`. No member may be running. */
  rollBack(index: number): void {
    for (; this.highest > index; this.highest--) this.#entries.delete(this.highest);
  }

  /** Undefined if no member has reported the index as committed. */
  at(index: number): { readonly term: number; readonly payload: Uint8Array } | undefined {
    return this.#entries.get(index);
  }

  #seenBy(member: string, life: Incarnation): Seen {
    const before = this.#seen.get(member);
    if (before?.life === life) return before;
    const fresh = { life, commitIndex: 0 };
    this.#seen.set(member, fresh);
    return fresh;
  }

  #compare(self: string, entry: Entry): void {
    const { index, term, payload } = entry;
    const known = this.#entries.get(index);
    if (known === undefined) {
      check(index > this.highest, "a new entry appeared at or below the highest committed index", () => ({
        self,
        index,
        term,
        highest: this.highest,
      }));
      this.#entries.set(index, { term, payload: payload.slice() });
      if (!isInternalEntry(entry)) this.#onCommitted(decoded(entry));
      return;
    }
    const same = known.term === term && Buffer.compare(known.payload, payload) === 0;
    check(same, "a committed entry differs", () => ({
      self,
      index,
      term,
      knownTerm: known.term,
      bytes: [known.payload.length, payload.length],
    }));
  }
}

function decoded(entry: Entry): HistoryEntry {
  const { index, term, payload } = entry;
  const content = decodeEntry(payload);
  check(content.ok, "a committed entry cannot be decoded", () => ({ index, term }));
  return { index, term, ...content.value };
}
