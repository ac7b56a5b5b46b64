// Checks Raft's safety properties (Raft paper, figure 3): Election Safety, Leader Completeness, Log Matching and State
// Machine Safety, and that committed entries never change.
import type { LogIndex } from "../../../src/kernel/ids.ts";
import type { Entry, RaftNode, RaftStatus } from "../../../src/raft/index.ts";
import type { Incarnation } from "../../../src/testkit/virtual/event-loop.ts";
import { type Check, createCheck } from "../check.ts";
import { RaftQuorum } from "./quorum.ts";

const checkCommitted: Check = createCheck("committed-log");
const checkLeader: Check = createCheck("one-leader-per-term");
const checkMatching: Check = createCheck("log-matching");
const checkState: Check = createCheck("same-state");
const checkBound: Check = createCheck("bounded");

interface Leader {
  readonly member: string;
  readonly life: Incarnation;
  /** The highest committed index when this leader was first observed. */
  readonly committedAtElection: number;
}

interface Seen {
  readonly life: Incarnation;
  commit: number;
  /** The term that it was leading at the last observation. */
  ledTerm: number | null;
}

interface Written {
  readonly payload: Uint8Array;
  readonly termBefore: number | null;
}

export class RaftLog {
  /** The highest index that any member has reported as committed. */
  highest = 0;
  readonly quorum = new RaftQuorum();
  readonly #committed = new Map<number, { readonly term: number; readonly payload: Uint8Array }>();
  readonly #leaders = new Map<number, Leader>();
  readonly #seen = new Map<string, Seen>();
  readonly #written = new Map<string, Written>();
  readonly #digests = new Map<number, number>();
  /** The entry most recently written, by member and index. */
  readonly #sizes = new Map<string, Map<number, { readonly term: number; readonly bytes: number }>>();
  readonly #uncommittedBytesMax: number;

  /** @param uncommittedBytesMax limit on a leader's uncommitted entries of its own term */
  constructor(uncommittedBytesMax: number) {
    this.#uncommittedBytesMax = uncommittedBytesMax;
  }

  /** Number of terms that had a leader. */
  terms(): number {
    return this.#leaders.size;
  }

  /** Checks a member after an event. */
  observe(life: Incarnation, node: RaftNode): void {
    const status = node.status();
    if (status.role === "leader") {
      this.#lead(life, status);
      this.#checkBound(status);
    }
    const seen = this.#seenBy(life);
    const { commit } = status;
    const ledTerm = seen.ledTerm;
    seen.ledTerm = status.role === "leader" ? status.term : null;
    if (commit === seen.commit) return;
    checkCommitted(commit > seen.commit, "a commit index went backwards", () => ({
      member: life.name,
      commit,
      before: seen.commit,
    }));
    for (const entry of node.readCommitted((seen.commit + 1) as LogIndex)) this.#compare(life.name, entry);
    const newest = this.#sizes.get(status.self)?.get(commit);
    if (status.role === "leader" && commit > this.highest && newest !== undefined)
      this.quorum.committed(status, newest.term);
    if (newest !== undefined && ledTerm === status.term) this.#checkRule(status, newest.term);
    if (commit === status.last) this.quorum.settled(status);
    seen.commit = commit;
    this.highest = Math.max(this.highest, commit);
  }

  /**
   * Checks entries that a member writes to disk. @param termBefore term of the preceding entry; null if it was
   * compacted
   */
  written(member: string, entries: readonly Entry[], termBefore: number | null): void {
    const sizes = this.#sizes.get(member) ?? new Map();
    this.#sizes.set(member, sizes);
    for (const { index, term, payload } of entries) {
      sizes.set(index, { term, bytes: payload.length });
      const key = `${index} ${term}`;
      const known = this.#written.get(key);
      if (known === undefined) this.#written.set(key, { payload, termBefore });
      else {
        const isUnknown = termBefore === null || known.termBefore === null;
        const same = (isUnknown || known.termBefore === termBefore) && sameBytes(known.payload, payload);
        checkMatching(
          same,
          "entries with the same index and term differ in payload or preceding term",
          () => ({
            member,
            index,
            term,
            termBefore,
            knownTermBefore: known.termBefore,
          }),
        );
      }
      termBefore = term;
    }
  }

  /** Checks the digest of a member's state machine at this index. */
  reached(member: string, index: number, digest: number): void {
    const known = this.#digests.get(index);
    if (known === undefined) this.#digests.set(index, digest);
    else
      checkState(known === digest, "two members have different states at the same index", () => ({
        member,
        index,
        digest,
        known,
      }));
  }

  #checkBound({ self, term, commit, last }: RaftStatus): void {
    if (last - commit < 2) return;
    let bytes = 0;
    for (let index = commit + 1; index <= last; index++) {
      const entry = this.#sizes.get(self)?.get(index);
      if (entry?.term === term) bytes += entry.bytes;
    }
    checkBound(bytes <= this.#uncommittedBytesMax, "a leader exceeds the limit on uncommitted bytes", () => ({
      self,
      term,
      bytes,
      max: this.#uncommittedBytesMax,
    }));
  }

  /**
   * Section 5.4.2: a leader counts replicas only for entries of its own term; older entries are committed indirectly.
   */
  #checkRule({ self, term, role, commit }: RaftStatus, termOfEntry: number): void {
    if (role !== "leader") return;
    checkCommitted(termOfEntry === term, "a leader commits by counting an entry of an earlier term", () => ({
      self,
      term,
      commit,
      termOfEntry,
    }));
  }

  #seenBy(life: Incarnation): Seen {
    const before = this.#seen.get(life.name);
    if (before?.life === life) return before;
    const fresh: Seen = { life, commit: 0, ledTerm: null };
    this.#seen.set(life.name, fresh);
    return fresh;
  }

  #lead(life: Incarnation, { self, term, last }: RaftStatus): void {
    const known = this.#leaders.get(term);
    if (known !== undefined) {
      const same = known.member === self && known.life === life;
      checkLeader(same, "two leaders in one term", () => ({ term, first: known.member, second: self }));
      return;
    }
    this.#leaders.set(term, { member: self, life, committedAtElection: this.highest });
    checkLeader(last >= this.highest, "a leader is missing previously committed entries", () => ({
      term,
      self,
      last,
      committed: this.highest,
    }));
  }

  #compare(member: string, { index, term, payload }: Entry): void {
    const known = this.#committed.get(index);
    if (known === undefined) {
      this.#committed.set(index, { term, payload });
      return;
    }
    const same = known.term === term && sameBytes(known.payload, payload);
    checkCommitted(same, "a committed entry differs", () => ({ member, index, term, knownTerm: known.term }));
  }
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
