// Caches long lists as pages of encoded items. Each item's dependencies are stored with its bytes, so the next response
// reuses unchanged pages and encodes only the items that changed. Pages are immutable and shared between responses, so a
// slow client retains only old pages.
import type { Chunks } from "../../contract/codec/composer.ts";
import { PAGE_BYTES, PAGE_BYTES_MIN } from "../limits.ts";

export interface ListKind<Item, Snapshot> {
  /** Returns an object that identifies the item across responses. */
  key(item: Item): object;
  /** Returns the item as of the read view. Called once per item. */
  read(item: Item): Snapshot;
  /**
   * Returns everything that `encode` reads and that can change between responses, as primitives or immutable objects.
   */
  dependencies(snapshot: Snapshot): readonly unknown[];
  /** An optional fast check that the dependencies are unchanged. */
  isUnchanged?(snapshot: Snapshot, before: readonly unknown[]): boolean;
  encode(snapshot: Snapshot): string | Uint8Array;
}

export interface Page {
  readonly keys: readonly object[];
  readonly dependencies: readonly (readonly unknown[])[];
  /** The end offset of each item in `bytes`. */
  readonly ends: readonly number[];
  readonly bytes: Uint8Array;
}

/** The pages of earlier responses, by list. */
export class PageCache {
  #pages = new WeakMap<object, readonly Page[]>();

  /** @param list identifies the list across responses: the collection in the state that holds the items */
  *pagesOf<Item, Snapshot>(
    list: object,
    items: readonly Item[],
    kind: ListKind<Item, Snapshot>,
  ): Generator<void, Chunks> {
    const pages = yield* buildPages(items, kind, this.#pages.get(list) ?? []);
    this.#pages.set(list, pages);
    return pages.map(({ bytes }) => bytes);
  }

  clear(): void {
    this.#pages = new WeakMap();
  }
}

/**
 * Yields after each item that it encodes and after each page that it scans.
 * @param before the pages of an earlier response; common items must be in the same order, and new items at the end
 */
export function* buildPages<Item, Snapshot>(
  items: readonly Item[],
  kind: ListKind<Item, Snapshot>,
  before: readonly Page[],
): Generator<void, readonly Page[]> {
  const pages: Page[] = [];
  let builder = new PageBuilder();
  let at = 0;
  const finish = (): void => {
    if (builder.size > 0) pages.push(builder.page());
    builder = new PageBuilder();
  };
  for (const old of before) {
    const hadItems = builder.size > 0;
    let same = !hadItems;
    for (let i = 0; i < old.keys.length; i++) {
      const item = items[at];
      if (item === undefined || kind.key(item) !== old.keys[i]) {
        same = false;
        continue;
      }
      at += 1;
      const snapshot = kind.read(item);
      const before = old.dependencies[i] ?? [];
      if (kind.isUnchanged?.(snapshot, before) ?? shallowEqual(kind.dependencies(snapshot), before))
        builder.reuse(old, i);
      else {
        same = false;
        builder.add(kind.key(item), kind.dependencies(snapshot), kind.encode(snapshot));
        yield;
      }
    }
    if (same && builder.size > 0) {
      pages.push(old);
      builder = new PageBuilder();
    } else if (builder.byteLength >= PAGE_BYTES_MIN) finish();
    yield;
  }
  for (; at < items.length; at++) {
    const item = items[at] as Item;
    const snapshot = kind.read(item);
    builder.add(kind.key(item), kind.dependencies(snapshot), kind.encode(snapshot));
    if (builder.byteLength >= PAGE_BYTES) finish();
    yield;
  }
  finish();
  return pages;
}

function shallowEqual(dependencies: readonly unknown[], before: readonly unknown[]): boolean {
  if (dependencies.length !== before.length) return false;
  for (let i = 0; i < dependencies.length; i++) if (dependencies[i] !== before[i]) return false;
  return true;
}

/** A page under construction. */
class PageBuilder {
  readonly #keys: object[] = [];
  readonly #dependencies: (readonly unknown[])[] = [];
  readonly #ends: number[] = [];
  /** Each piece holds one item or several consecutive items. */
  readonly #pieces: Uint8Array[] = [];
  /** A range of an old page that is reused but not yet added to `#pieces`. */
  #reused: { readonly page: Page; readonly from: number; until: number } | null = null;
  byteLength = 0;

  get size(): number {
    return this.#keys.length;
  }

  add(key: object, dependencies: readonly unknown[], encoded: string | Uint8Array): void {
    this.#flushReused();
    const bytes = typeof encoded === "string" ? Buffer.from(encoded) : encoded;
    this.#pieces.push(bytes);
    this.#record(key, dependencies, bytes.length);
  }

  /** Reuses an item's bytes from an old page. */
  reuse(page: Page, index: number): void {
    const start = index === 0 ? 0 : (page.ends[index - 1] ?? 0);
    const end = page.ends[index] ?? start;
    if (this.#reused?.page === page && this.#reused.until === start) this.#reused.until = end;
    else {
      this.#flushReused();
      this.#reused = { page, from: start, until: end };
    }
    this.#record(page.keys[index] ?? page, page.dependencies[index] ?? [], end - start);
  }

  page(): Page {
    this.#flushReused();
    // Avoids Node's buffer pool: a small page would keep the whole pool slab alive.
    const bytes = Buffer.allocUnsafeSlow(this.byteLength);
    let at = 0;
    for (const piece of this.#pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return { keys: this.#keys, dependencies: this.#dependencies, ends: this.#ends, bytes };
  }

  #record(key: object, dependencies: readonly unknown[], byteLength: number): void {
    this.byteLength += byteLength;
    this.#keys.push(key);
    this.#dependencies.push(dependencies);
    this.#ends.push(this.byteLength);
  }

  #flushReused(): void {
    if (this.#reused === null) return;
    const { page, from, until } = this.#reused;
    this.#pieces.push(page.bytes.subarray(from, until));
    this.#reused = null;
  }
}
