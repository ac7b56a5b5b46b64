// A map that overlays changes on an immutable base map, so that changing one app does not copy ten thousand.

/** The overlay is merged into a new base once it reaches 1/MERGE_RATIO of the map's size. */
const MERGE_RATIO = 8;

export class OverlayMap<Key, Value> implements ReadonlyMap<Key, Value> {
  readonly base: ReadonlyMap<Key, Value>;
  /** An undefined value marks a deletion. */
  readonly changes: Map<Key, Value | undefined>;
  #size: number;

  constructor(source: ReadonlyMap<Key, Value>) {
    const isSmallOverlay = source instanceof OverlayMap && source.changes.size * MERGE_RATIO < source.size;
    this.base = isSmallOverlay ? source.base : source instanceof OverlayMap ? new Map(source) : source;
    this.changes = new Map(isSmallOverlay ? source.changes : []);
    this.#size = source.size;
  }

  get size(): number {
    return this.#size;
  }

  get(key: Key): Value | undefined {
    return this.changes.has(key) ? this.changes.get(key) : this.base.get(key);
  }

  has(key: Key): boolean {
    return this.changes.has(key) ? this.changes.get(key) !== undefined : this.base.has(key);
  }

  set(key: Key, value: Value): void {
    if (!this.has(key)) this.#size++;
    this.changes.set(key, value);
  }

  delete(key: Key): void {
    if (!this.has(key)) return;
    this.#size--;
    this.changes.set(key, undefined);
  }

  /** Iterates over a snapshot, so the map can be modified during iteration. */
  *entries(): Generator<[Key, Value], undefined> {
    const changes = new Map(this.changes);
    for (const entry of this.base) if (!changes.has(entry[0])) yield entry;
    for (const [key, value] of changes) if (value !== undefined) yield [key, value];
  }

  *keys(): Generator<Key, undefined> {
    for (const [key] of this.entries()) yield key;
  }

  *values(): Generator<Value, undefined> {
    for (const [, value] of this.entries()) yield value;
  }

  [Symbol.iterator](): Generator<[Key, Value], undefined> {
    return this.entries();
  }

  forEach(action: (value: Value, key: Key, map: ReadonlyMap<Key, Value>) => void): void {
    for (const [key, value] of this.entries()) action(value, key, this);
  }
}

/** Returns the keys whose values may differ. Avoids a full scan if `next` is an overlay on `old`. */
export function changedKeys<Key, Value>(
  old: ReadonlyMap<Key, Value>,
  next: ReadonlyMap<Key, Value>,
): Iterable<Key> {
  if (old === next) return [];
  if (next instanceof OverlayMap && next.base === old) return next.changes.keys();
  // A series of edits, such as those of one file, shares a base.
  const candidates =
    next instanceof OverlayMap && old instanceof OverlayMap && next.base === old.base
      ? new Set<Key>([...next.changes.keys(), ...old.changes.keys()])
      : new Set([...next.keys(), ...old.keys()]);
  return [...candidates].filter((key) => old.get(key) !== next.get(key));
}

export function changedIds<Value>(
  old: ReadonlyMap<string, Value>,
  next: ReadonlyMap<string, Value>,
): readonly string[] {
  return [...changedKeys(old, next)].filter((id) => old.get(id) !== next.get(id));
}
