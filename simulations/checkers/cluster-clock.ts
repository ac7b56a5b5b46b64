// Checks that the cluster clock tracks elapsed time regardless of wall clock jumps: it never runs ahead, and it does
// not fall behind within a term.
import type { HistoryEntry } from "../../src/master/types.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("cluster-clock");

/** Maximum clock drift of a member. */
const DRIFT_MAX = 0.03;
/** Maximum delay between creating an entry and seeing it committed. */
const LATE_MS_MAX = 120_000;

interface Reading {
  readonly term: number;
  readonly time: number;
  /** Virtual time at which the entry was seen. */
  readonly seenMs: number;
}

export class ClusterTime {
  #first: Reading | null = null;
  #firstOfTerm: Reading | null = null;

  committed({ index, term, time }: HistoryEntry, seenMs: number): void {
    const reading = { term, time, seenMs };
    this.#first ??= reading;
    if (this.#firstOfTerm?.term !== term) this.#firstOfTerm = reading;
    const details = () => ({ index, term, time, seenMs, first: this.#first, firstOfTerm: this.#firstOfTerm });
    const ahead = time - this.#first.time - (seenMs - this.#first.seenMs) * (1 + DRIFT_MAX);
    check(ahead <= LATE_MS_MAX, "the cluster clock runs ahead of elapsed time", details);
    const behind = (seenMs - this.#firstOfTerm.seenMs) * (1 - DRIFT_MAX) - (time - this.#firstOfTerm.time);
    check(behind <= LATE_MS_MAX, "the cluster clock falls behind within a term", details);
  }
}
