// Seeded randomness: the same seed gives the same numbers on every machine and every version of Node. The generator
// is sfc32 (Chris Doty-Humphrey's small fast counting generator, 128 bits of state). Not for secrets.
import type { Random } from "./ports.ts";

/** Creates a deterministic generator. Different seeds give unrelated streams. */
export function seededRandom(seed: string | number): Random {
  let [a, b, c, d] = hashSeed(String(seed));
  function uint32(): number {
    const sum = (((a + b) | 0) + d) | 0;
    d = (d + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = ((c << 21) | (c >>> 11)) + sum;
    return sum >>> 0;
  }
  for (let round = 0; round < 15; round++) uint32();
  return { uint32 };
}

/**
 * Returns an integer in [0, bound), with negligible bias.
 * @param bound 1 to 2^32
 */
export function below(random: Random, bound: number): number {
  return Math.floor((random.uint32() / 0x1_0000_0000) * bound);
}

/** Returns an integer in [low, high]. */
export function between(random: Random, low: number, high: number): number {
  return low + below(random, high - low + 1);
}

/** True with the given probability. @param probability 0 to 1 */
export function chance(random: Random, probability: number): boolean {
  return random.uint32() < probability * 0x1_0000_0000;
}

/** Returns a random item. The list must not be empty. */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[below(random, items.length)] as Item;
}

/** Returns the items in a random order. */
export function shuffle<Item>(random: Random, items: readonly Item[]): readonly Item[] {
  const left = [...items];
  return items.map(() => left.splice(below(random, left.length), 1)[0] as Item);
}

/** A version 4 UUID whose randomness comes from the generator. */
export function randomUuid(random: Random): string {
  const word = (): string => random.uint32().toString(16).padStart(8, "0");
  const hex = word() + word() + word() + word();
  const variant = ((Number.parseInt(hex.charAt(16), 16) & 0x3) | 0x8).toString(16);
  // `join` makes one flat string. A concatenation would keep all its parts for as long as the id lives.
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    `4${hex.slice(13, 16)}`,
    variant + hex.slice(17, 20),
    hex.slice(20),
  ].join("-");
}

/** Hashes a string to the generator's initial state (FNV-1a with a different offset per word). */
function hashSeed(text: string): [number, number, number, number] {
  const word = (offset: number): number => {
    const hash = hashText(text, offset);
    return hash ^ (hash >>> 15);
  };
  return [word(0x9e3779b9), word(0x243f6a88), word(0xb7e15162), 1];
}

/** The 32-bit FNV-1a hash. It is not cryptographic. */
export function hashText(text: string, offset = 0): number {
  let hash = 0x811c9dc5 ^ offset;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >>> 0;
}
