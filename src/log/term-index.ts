// Tracks the log's index range and the term of every index, in memory proportional to the number of terms.
import { assert } from "../kernel/assert.ts";
import type { LogIndex, Term } from "../kernel/ids.ts";
import { asIndex, asTerm } from "../kernel/ids.ts";
import type { LogPoint } from "./types.ts";

interface TermRun {
  readonly first: number;
  readonly term: Term;
}

/** The indexes in (base, last] and their terms. */
export class TermIndex {
  #base: number;
  #baseTerm: Term | undefined;
  #last: number;
  #runs: TermRun[] = [];

  constructor(base: LogPoint) {
    this.#base = base.index;
    this.#baseTerm = base.term;
    this.#last = base.index;
  }

  /** The index before the first entry. */
  get base(): LogIndex {
    return asIndex(this.#base);
  }

  get last(): LogIndex {
    return asIndex(this.#last);
  }

  get lastTerm(): Term {
    return this.termAt(this.#last) ?? asTerm(0);
  }

  /** Returns undefined if the index is not in the log, or if it is the base and the base's term is unknown. */
  termAt(index: number): Term | undefined {
    if (index > this.#last) return undefined;
    if (index <= this.#base) return index === this.#base ? this.#baseTerm : undefined;
    let i = this.#runs.length - 1;
    while (i > 0 && (this.#runs[i] as TermRun).first > index) i--;
    return this.#runs[i]?.term;
  }

  /** If the index is already in the log, replaces that entry and drops all later ones. */
  append(index: LogIndex, term: Term): void {
    assert(index <= this.#last + 1, "an entry leaves a gap", { index, last: this.#last });
    if (index <= this.#base) this.#moveBaseBelow(index);
    while ((this.#runs.at(-1)?.first ?? 0) >= index) this.#runs.pop();
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ first: index, term });
    this.#last = index;
  }

  /** Drops all entries. The log continues after `point`. */
  reset(point: LogPoint): void {
    this.#base = point.index;
    this.#baseTerm = point.term;
    this.#last = point.index;
    this.#runs = [];
  }

  /** During recovery, the oldest remaining segment may replace entries from before its own first index. */
  #moveBaseBelow(index: number): void {
    this.#base = index - 1;
    this.#baseTerm = index === 1 ? asTerm(0) : undefined;
    this.#runs = [];
  }
}
