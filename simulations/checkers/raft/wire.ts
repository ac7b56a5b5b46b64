// Inspects Raft messages on the wire: no member votes for two candidates in one term, and no frame exceeds the size
// limit.
import type { MemberId } from "../../../src/kernel/ids.ts";
import { decodeMessage } from "../../../src/raft/peers/codec.ts";
import { type Check, createCheck } from "../check.ts";

const checkVote: Check = createCheck("one-vote-per-term");
const checkSize: Check = createCheck("bounded");

/** Wire type of a vote response (see the Raft message codec). */
const VOTE_REPLY = 19;

export class RaftWire {
  readonly #votes = new Map<string, string>();
  readonly #frameBytesMax: number;

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax;
  }

  /** Inspects a frame delivered between two members. @returns "vote" if it grants a vote */
  arrived(from: string, to: string, frame: Uint8Array): "vote" | "other" {
    checkSize(frame.length <= this.#frameBytesMax, "a frame exceeds the size limit", () => ({
      from,
      to,
      bytes: frame.length,
      max: this.#frameBytesMax,
    }));
    return frame[0] === VOTE_REPLY ? this.#vote(from, to, frame) : "other";
  }

  #vote(from: string, to: string, frame: Uint8Array): "vote" | "other" {
    const decoded = decodeMessage(frame, from as MemberId, to as MemberId);
    if (!decoded.ok || decoded.value.kind !== "vote-reply" || !decoded.value.granted) return "other";
    const { term } = decoded.value;
    const key = `${from} ${term}`;
    const before = this.#votes.get(key) ?? to;
    this.#votes.set(key, before);
    checkVote(before === to, "a member votes twice in one term", () => ({
      member: from,
      term,
      first: before,
      second: to,
    }));
    return "vote";
  }
}
