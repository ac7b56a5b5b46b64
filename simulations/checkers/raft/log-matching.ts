// Checks Log Matching (Raft paper, figure 3): logs that share an entry's index and term are identical up to that entry.
// Inspects the appends that leaders send.
import type { MemberId } from "../../../src/kernel/ids.ts";
import { decodeMessage } from "../../../src/raft/peers/codec.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("log-matching");

/** Wire type of an append (see the Raft message codec). */
const APPEND = 20;
/** Frames up to this size carry no entries. */
const EMPTY_APPEND_BYTES_MAX = 48;

interface Known {
  readonly payload: Uint8Array;
  readonly termBefore: number;
}

export class LogMatching {
  /** By index and term. Equal payloads and equal preceding terms imply equal prefixes, by induction. */
  readonly #known = new Map<string, Known>();

  /** Inspects a frame delivered between two members. */
  arrived(from: string, to: string, frame: Uint8Array): void {
    if (frame[0] !== APPEND || frame.length <= EMPTY_APPEND_BYTES_MAX) return;
    const decoded = decodeMessage(frame, from as MemberId, to as MemberId);
    if (!decoded.ok || decoded.value.kind !== "append") return;
    let termBefore: number = decoded.value.prevTerm;
    for (const { index, term, payload } of decoded.value.entries) {
      this.#compare(from, index, term, { payload, termBefore });
      termBefore = term;
    }
  }

  #compare(from: string, index: number, term: number, entry: Known): void {
    const key = `${index} ${term}`;
    const known = this.#known.get(key);
    if (known === undefined) {
      this.#known.set(key, { termBefore: entry.termBefore, payload: Buffer.from(entry.payload) });
      return;
    }
    const same = known.termBefore === entry.termBefore && Buffer.compare(known.payload, entry.payload) === 0;
    check(same, "entries with the same index and term differ in payload or preceding term", () => ({
      from,
      index,
      term,
      termBefore: entry.termBefore,
      knownTermBefore: known.termBefore,
    }));
  }
}
