// A copy-on-write map for many entries. It is sharded, so the first write after a snapshot copies only one shard.
// Iteration order is unspecified.

export const SHARD_COUNT = 256;

export class ShardedMap<Value> {
  private shards: Map<string, Value>[] = Array.from({ length: SHARD_COUNT }, () => new Map());
  /** 1 for each shard that is in no snapshot. */
  private readonly unshared = new Uint8Array(SHARD_COUNT).fill(1);
  private isShared = false;
  private count = 0;

  get(key: string): Value | undefined {
    return this.shards[shardOf(key)]?.get(key);
  }

  has(key: string): boolean {
    return this.shards[shardOf(key)]?.has(key) === true;
  }

  *values(): Generator<Value, void> {
    for (const shard of this.shards) yield* shard.values();
  }

  set(key: string, value: Value): void {
    const shard = this.writableShard(shardOf(key));
    this.count -= shard.size;
    shard.set(key, value);
    this.count += shard.size;
  }

  delete(key: string): void {
    if (this.has(key) && this.writableShard(shardOf(key)).delete(key)) this.count--;
  }

  /** Returns a view that later writes do not affect. */
  snapshot(): ReadonlyMap<string, Value> {
    this.isShared = true;
    this.unshared.fill(0);
    return new ShardedSnapshot(this.shards, this.count);
  }

  private writableShard(at: number): Map<string, Value> {
    if (this.isShared) this.shards = [...this.shards];
    this.isShared = false;
    const existing = this.shards[at];
    if (existing !== undefined && this.unshared[at] === 1) return existing;
    const shard = new Map(existing);
    this.shards[at] = shard;
    this.unshared[at] = 1;
    return shard;
  }
}

class ShardedSnapshot<Value> implements ReadonlyMap<string, Value> {
  readonly size: number;
  private readonly shards: readonly ReadonlyMap<string, Value>[];

  constructor(shards: readonly ReadonlyMap<string, Value>[], size: number) {
    this.shards = shards;
    this.size = size;
  }

  get(key: string): Value | undefined {
    return this.shards[shardOf(key)]?.get(key);
  }

  has(key: string): boolean {
    return this.shards[shardOf(key)]?.has(key) === true;
  }

  *entries(): Generator<[string, Value], undefined> {
    for (const shard of this.shards) yield* shard.entries();
  }

  *keys(): Generator<string, undefined> {
    for (const shard of this.shards) yield* shard.keys();
  }

  *values(): Generator<Value, undefined> {
    for (const shard of this.shards) yield* shard.values();
  }

  [Symbol.iterator](): Generator<[string, Value], undefined> {
    return this.entries();
  }

  forEach(action: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    for (const [key, value] of this.entries()) action(value, key, this);
  }
}

/** Hashes only the end of the key, where instance ids differ most. */
function shardOf(key: string): number {
  let hash = 0;
  for (let at = Math.max(0, key.length - 8); at < key.length; at++)
    hash = (hash * 31 + key.charCodeAt(at)) | 0;
  return (hash ^ (hash >>> 8) ^ (hash >>> 16)) & (SHARD_COUNT - 1);
}
