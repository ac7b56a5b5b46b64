// Feeds the main thread's proposals to Raft in order. Their indexes are already assigned: each entry must get its
// index, or else be dropped along with all later ones.
import { assert } from "../../kernel/assert.ts";
import { asIndex, asTerm, type LogIndex, type Term } from "../../kernel/ids.ts";
import type { Clock } from "../../kernel/ports.ts";
import type { Entry, ProposeResult } from "../../raft/index.ts";
import { LOG_RETRY_MS } from "../limits.ts";

export interface Proposal {
  readonly term: Term;
  readonly first: LogIndex;
  readonly payload: Uint8Array;
}

export class ProposalQueue {
  readonly #clock: Clock;
  readonly #propose: (payload: Uint8Array) => ProposeResult;
  /** Proposals that Raft cannot accept yet. */
  #waiting: Proposal[] = [];
  #term: Term = asTerm(0);
  #last: LogIndex = asIndex(0);
  /** The payloads that the main thread proposed in this term. */
  #own: WeakSet<Uint8Array> = new WeakSet();

  constructor(clock: Clock, propose: (payload: Uint8Array) => ProposeResult) {
    this.#clock = clock;
    this.#propose = propose;
  }

  /** Accepts proposals for this term, starting after index `last`. */
  startTerm(term: Term, last: LogIndex): void {
    this.#term = term;
    this.#last = last;
  }

  /** The index of the last entry that Raft accepted. */
  last(): LogIndex {
    return this.#last;
  }

  isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  isOwn({ payload }: Entry): boolean {
    return this.#own.has(payload);
  }

  /** Call on losing leadership. The main thread then needs all entries from the log. */
  endTerm(): void {
    this.#term = asTerm(0);
    this.#last = asIndex(0);
    this.#waiting = [];
    this.#own = new WeakSet();
  }

  add(proposal: Proposal): void {
    if (proposal.term !== this.#term) return;
    if (this.#waiting.length > 0 || !this.#tryPropose(proposal)) this.#enqueue(proposal);
  }

  #tryPropose({ first, payload }: Proposal): boolean {
    const result = this.#propose(payload);
    if (!result.ok) return result.reason !== "overloaded";
    assert(result.index === first, "an entry must get the index that the main thread assigned", {
      first,
      index: result.index,
    });
    this.#last = result.index;
    this.#own.add(payload);
    return true;
  }

  #enqueue(proposal: Proposal): void {
    this.#waiting.push(proposal);
    if (this.#waiting.length === 1) this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    this.#clock.after(LOG_RETRY_MS, () => {
      for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
        if (!this.#tryPropose(next)) {
          this.#scheduleRetry();
          return;
        }
        this.#waiting.shift();
      }
    });
  }
}
