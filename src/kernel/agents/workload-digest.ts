// A digest of the tasks and executors on an agent. The agent and the leader each compute it, and so learn that they agree
// without exchanging the lists. It detects differences, and does not resist forgery.

/** Independent of the order of the items, which the two sides store differently. */
export class WorkloadDigest {
  #low = 0;
  #high = 0;

  add(kind: "task" | "executor", frameworkId: string, id: string): void {
    const seed = kind === "task" ? frameworkId.length : ~frameworkId.length;
    this.#low = (this.#low + hash(hash(seed, frameworkId, 0xcc9e2d51), id, 0xcc9e2d51)) | 0;
    this.#high = (this.#high + hash(hash(seed, frameworkId, 0x1b873593), id, 0x1b873593)) | 0;
  }

  /** 53 bits. */
  value(): number {
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0);
  }
}

/** The shifts keep similar ids, such as those that end in consecutive numbers, from having related sums. */
function hash(seed: number, text: string, multiplier: number): number {
  let state = seed;
  for (let i = 0; i < text.length; i++) {
    state = Math.imul(state ^ text.charCodeAt(i), multiplier);
    state ^= state >>> 15;
  }
  state = Math.imul(state, 0x85ebca6b);
  return state ^ (state >>> 13);
}
