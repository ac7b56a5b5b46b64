// A Map that starts with the entries of another Map, without copying them, and records only its own changes. It has the
// same iteration order as a copy would. The base must not change.
const DELETED = Symbol("deleted");

/** The inherited storage holds the entries that follow those of the base. */
export class OverlayMap<Key, Value extends object> extends Map<Key, Value> {
  readonly #base: ReadonlyMap<Key, Value>;
  /** The keys of the base whose entries were replaced or deleted. */
  readonly #changes = new Map<Key, Value | typeof DELETED>();
  #deleted = 0;

  constructor(base: ReadonlyMap<Key, Value>) {
    super();
    this.#base = base;
  }

  override get size(): number {
    return this.#base.size - this.#deleted + super.size;
  }

  override get(key: Key): Value | undefined {
    return super.get(key) ?? this.#inBase(key);
  }

  override has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  override set(key: Key, value: Value): this {
    if (this.#inBase(key) === undefined) super.set(key, value);
    else this.#changes.set(key, value);
    return this;
  }

  override delete(key: Key): boolean {
    if (this.#inBase(key) === undefined) return super.delete(key);
    this.#changes.set(key, DELETED);
    this.#deleted += 1;
    return true;
  }

  override clear(): void {
    for (const key of this.keys()) this.delete(key);
  }

  override *entries(): MapIterator<[Key, Value]> {
    for (const [key, original] of this.#base) {
      const value = this.#changes.get(key) ?? original;
      if (value !== DELETED) yield [key, value];
    }
    yield* super.entries();
  }

  override *keys(): MapIterator<Key> {
    for (const [key] of this.entries()) yield key;
  }

  /** Views scan all tasks, so this avoids the pairs that `entries` allocates. */
  override *values(): MapIterator<Value> {
    const keys = this.#base.keys();
    for (const original of this.#base.values()) {
      const value = this.#changes.get(keys.next().value as Key) ?? original;
      if (value !== DELETED) yield value;
    }
    yield* super.values();
  }

  override [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  override forEach(visit: (value: Value, key: Key, map: Map<Key, Value>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  #inBase(key: Key): Value | undefined {
    const value = this.#changes.get(key) ?? this.#base.get(key);
    return value === DELETED ? undefined : value;
  }
}
