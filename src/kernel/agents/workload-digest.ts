// A digest of the tasks and executors on an agent. The agent and the leader each compute it, and so learn that they agree
// without exchanging the lists. It detects differences, and does not resist forgery.

const LOW_MULTIPLIER = 0xcc9e2d51 | 0;
const HIGH_MULTIPLIER = 0x1b873593;

type Kind = "task" | "executor";

interface Prefix {
  readonly kind: Kind;
  readonly frameworkId: string;
  readonly low: number;
  readonly high: number;
}

/** Independent of the order of the items, which the two sides store differently. */
export class WorkloadDigest {
  #low = 0;
  #high = 0;
  /** Consecutive items mostly share it. */
  #prefix: Prefix | undefined;

  add(kind: Kind, frameworkId: string, id: string): void {
    if (this.#prefix?.kind !== kind || this.#prefix.frameworkId !== frameworkId)
      this.#prefix = prefixOf(kind, frameworkId);
    this.#low = (this.#low + hash(this.#prefix.low, id, LOW_MULTIPLIER)) | 0;
    this.#high = (this.#high + hash(this.#prefix.high, id, HIGH_MULTIPLIER)) | 0;
  }

  /** 53 bits. */
  value(): number {
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0);
  }
}

function prefixOf(kind: Kind, frameworkId: string): Prefix {
  const seed = kind === "task" ? frameworkId.length : ~frameworkId.length;
  const [low, high] = [hash(seed, frameworkId, LOW_MULTIPLIER), hash(seed, frameworkId, HIGH_MULTIPLIER)];
  return { kind, frameworkId, low, high };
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
