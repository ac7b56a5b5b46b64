// A copy-on-write map for many entries. It is sharded, so the first write after a snapshot copies only one shard.
// Iteration order is unspecified.

const PARTS = 256;

export class SpreadMap<Value> {
  private parts: Map<string, Value>[] = Array.from({ length: PARTS }, () => new Map());
  /** 1 for each shard that is in no snapshot. */
  private readonly own = new Uint8Array(PARTS).fill(1);
  private isSeen = false;
  private count = 0;

  get(key: string): Value | undefined {
    return this.parts[partOf(key)]?.get(key);
  }

  has(key: string): boolean {
    return this.parts[partOf(key)]?.has(key) === true;
  }

  *values(): Generator<Value, void> {
    for (const part of this.parts) yield* part.values();
  }

  set(key: string, value: Value): void {
    const part = this.mine(partOf(key));
    this.count -= part.size;
    part.set(key, value);
    this.count += part.size;
  }

  delete(key: string): void {
    if (this.has(key) && this.mine(partOf(key)).delete(key)) this.count--;
  }

  /** Returns a view that later writes do not affect. */
  seen(): ReadonlyMap<string, Value> {
    this.isSeen = true;
    this.own.fill(0);
    return new SeenMap(this.parts, this.count);
  }

  private mine(at: number): Map<string, Value> {
    if (this.isSeen) this.parts = [...this.parts];
    this.isSeen = false;
    const known = this.parts[at];
    if (known !== undefined && this.own[at] === 1) return known;
    const part = new Map(known);
    this.parts[at] = part;
    this.own[at] = 1;
    return part;
  }
}

class SeenMap<Value> implements ReadonlyMap<string, Value> {
  readonly size: number;
  private readonly parts: readonly ReadonlyMap<string, Value>[];

  constructor(parts: readonly ReadonlyMap<string, Value>[], size: number) {
    this.parts = parts;
    this.size = size;
  }

  get(key: string): Value | undefined {
    return this.parts[partOf(key)]?.get(key);
  }

  has(key: string): boolean {
    return this.parts[partOf(key)]?.has(key) === true;
  }

  *entries(): Generator<[string, Value], undefined> {
    for (const part of this.parts) yield* part.entries();
  }

  *keys(): Generator<string, undefined> {
    for (const part of this.parts) yield* part.keys();
  }

  *values(): Generator<Value, undefined> {
    for (const part of this.parts) yield* part.values();
  }

  [Symbol.iterator](): Generator<[string, Value], undefined> {
    return this.entries();
  }

  forEach(action: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const [key, value] of this.entries()) action(value, key, this);
  }
}

/** Hashes only the end of the key, where instance ids differ most. */
function partOf(key: string): number {
  let hash = 0;
  for (let at = Math.max(0, key.length - 8); at < key.length; at++)
    hash = (hash * 31 + key.charCodeAt(at)) | 0;
  return (hash ^ (hash >>> 8) ^ (hash >>> 16)) & (PARTS - 1);
}
