// A map with a Merkle tree over its content. Equal maps have the same digest, whatever their histories. A sum of the
// entries' hashes would be cheaper, but a user who chooses enough names could make two sums equal.
// The tree's shape and hash functions are a part of the agent protocol.
import crypto from "node:crypto";
import type { ChildHashes, Entry } from "./frames.ts";

/** Nodes are numbered level by level. */
export const ROOT = 0;
const FANOUT = 32;
const FIRST_LEAF = 1 + FANOUT + FANOUT ** 2;
export const LEAF_COUNT = FANOUT ** 3;
/** The hash of a node without entries below it. */
export const EMPTY_DIGEST = "";
/** 192 bits. */
const HASH_CHARACTERS = 32;

export class HashTree {
  readonly #values = new Map<string, unknown>();
  readonly #keysByLeaf = new Map<number, string[]>();
  readonly #hashes = new Map<number, string>();
  /** The nodes whose hashes are outdated. It includes their ancestors. */
  readonly #stale = new Set<number>();

  get entries(): ReadonlyMap<string, unknown> {
    return this.#values;
  }

  entryOf(key: string): Entry {
    return [key, this.#values.get(key) ?? null];
  }

  /** @returns whether the content has changed */
  set([key, value]: Entry): boolean {
    const old = this.#values.get(key) ?? null;
    if (old === null ? value === null : JSON.stringify(old) === JSON.stringify(value)) return false;
    const leaf = leafOf(key);
    const keys = this.#keysByLeaf.get(leaf) ?? [];
    if (old === null) keys.push(key);
    if (value === null) {
      keys.splice(keys.indexOf(key), 1);
      this.#values.delete(key);
    } else this.#values.set(key, value);
    if (keys.length === 0) this.#keysByLeaf.delete(leaf);
    else this.#keysByLeaf.set(leaf, keys);
    for (let node = leaf; node >= ROOT && !this.#stale.has(node); node = Math.floor((node - 1) / FANOUT))
      this.#stale.add(node);
    return true;
  }

  /** Takes time in proportion to the changes since the last call. */
  digest(): string {
    return this.#hashOf(ROOT);
  }

  /** Does the work of `digest` in small steps. */
  *rehash(): Generator<unknown> {
    for (const node of this.#stale) if (node > FANOUT) yield this.#hashOf(node);
  }

  childHashes(node: number): ChildHashes {
    if (isLeaf(node)) return this.#entriesIn(node).map(([key, value]) => [key, hash(value)]);
    return childrenOf(node)
      .filter((child) => this.#hashOf(child) !== EMPTY_DIGEST)
      .map((child) => [String(child), this.#hashOf(child)] as const);
  }

  #entriesIn(leaf: number): readonly Entry[] {
    return (this.#keysByLeaf.get(leaf) ?? []).sort().map((key) => this.entryOf(key));
  }

  #hashOf(node: number): string {
    if (this.#stale.delete(node)) {
      const content = isLeaf(node) ? this.#entriesIn(node) : this.childHashes(node);
      if (content.length === 0) this.#hashes.delete(node);
      else this.#hashes.set(node, hash(content));
    }
    return this.#hashes.get(node) ?? EMPTY_DIGEST;
  }
}

export function isLeaf(node: number): boolean {
  return node >= FIRST_LEAF;
}

export function childrenOf(node: number): readonly number[] {
  const children: number[] = [];
  for (let i = 1; i <= FANOUT; i++) children.push(node * FANOUT + i);
  return children;
}

/** FNV-1a. A collision here only makes a leaf larger. */
function leafOf(key: string): number {
  let sum = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) sum = Math.imul(sum ^ key.charCodeAt(i), 0x01000193);
  return FIRST_LEAF + (((sum ^ (sum >>> 15)) >>> 0) % LEAF_COUNT);
}

function hash(content: unknown): string {
  return crypto.hash("sha256", JSON.stringify(content), "base64").slice(0, HASH_CHARACTERS);
}
