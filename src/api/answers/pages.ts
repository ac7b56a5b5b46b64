// Caches long lists as pages of encoded items. Each item's dependencies are stored with its bytes, so the next response
// reuses unchanged pages, and unchanged items of other pages. Pages are immutable and shared between responses, so a
// slow client retains only old pages.
import type { Pieces } from "../../contract/composed.ts";
import { PAGE_BYTES, PAGE_BYTES_MIN } from "../limits.ts";

export interface ListKind<Item, Then> {
  /** Returns an object that identifies the item across responses. */
  key(item: Item): object;
  /** Returns the item as of the read view. Called once per item. */
  read(item: Item): Then;
  /**
   * Returns everything that `encode` reads and that can change between responses, as primitives or immutable objects.
   */
  basis(then: Then): readonly unknown[];
  /** An optional fast check that the dependencies are unchanged. */
  hasBasis?(then: Then, before: readonly unknown[]): boolean;
  encode(then: Then): string | Uint8Array;
}

export interface Page {
  readonly keys: readonly object[];
  readonly bases: readonly (readonly unknown[])[];
  /** The end offset of each item in `bytes`. */
  readonly ends: readonly number[];
  readonly bytes: Uint8Array;
}

/** The pages of earlier responses, by list. */
export class KeptPages {
  #pages = new WeakMap<object, readonly Page[]>();

  /** @param list identifies the list across responses: the collection in the state that holds the items */
  *of<Item, Then>(list: object, items: readonly Item[], kind: ListKind<Item, Then>): Generator<void, Pieces> {
    const pages = yield* pagesOf(items, kind, this.#pages.get(list) ?? []);
    this.#pages.set(list, pages);
    return pages.map(({ bytes }) => bytes);
  }

  forget(): void {
    this.#pages = new WeakMap();
  }
}

/**
 * Yields after each item that it encodes and after each page that it scans.
 * @param before the pages of an earlier response; common items must be in the same order, and new items at the end
 */
export function* pagesOf<Item, Then>(
  items: readonly Item[],
  kind: ListKind<Item, Then>,
  before: readonly Page[],
): Generator<void, readonly Page[]> {
  const pages: Page[] = [];
  let draft = new Draft();
  let at = 0;
  const finish = (): void => {
    if (draft.size > 0) pages.push(draft.page());
    draft = new Draft();
  };
  for (const old of before) {
    const hadSome = draft.size > 0;
    let same = !hadSome;
    for (let i = 0; i < old.keys.length; i++) {
      const item = items[at];
      if (item === undefined || kind.key(item) !== old.keys[i]) {
        same = false;
        continue;
      }
      at += 1;
      const then = kind.read(item);
      const before = old.bases[i] ?? [];
      if (kind.hasBasis?.(then, before) ?? isSame(kind.basis(then), before)) draft.keep(old, i);
      else {
        same = false;
        draft.add(kind.key(item), kind.basis(then), kind.encode(then));
        yield;
      }
    }
    if (same && draft.size > 0) {
      pages.push(old);
      draft = new Draft();
    } else if (draft.byteLength >= PAGE_BYTES_MIN) finish();
    yield;
  }
  for (; at < items.length; at++) {
    const item = items[at] as Item;
    const then = kind.read(item);
    draft.add(kind.key(item), kind.basis(then), kind.encode(then));
    if (draft.byteLength >= PAGE_BYTES) finish();
    yield;
  }
  finish();
  return pages;
}

function isSame(basis: readonly unknown[], before: readonly unknown[]): boolean {
  if (basis.length !== before.length) return false;
  for (let i = 0; i < basis.length; i++) if (basis[i] !== before[i]) return false;
  return true;
}

/** A page under construction. */
class Draft {
  readonly #keys: object[] = [];
  readonly #bases: (readonly unknown[])[] = [];
  readonly #ends: number[] = [];
  /** Each piece holds one item or several consecutive items. */
  readonly #pieces: Uint8Array[] = [];
  /** A range of an old page that is reused but not yet added to `#pieces`. */
  #kept: { readonly page: Page; readonly from: number; until: number } | null = null;
  byteLength = 0;

  get size(): number {
    return this.#keys.length;
  }

  add(key: object, basis: readonly unknown[], encoded: string | Uint8Array): void {
    this.#takeKept();
    const bytes = typeof encoded === "string" ? Buffer.from(encoded) : encoded;
    this.#pieces.push(bytes);
    this.#note(key, basis, bytes.length);
  }

  /** Reuses an item's bytes from an old page. */
  keep(page: Page, index: number): void {
    const start = index === 0 ? 0 : (page.ends[index - 1] ?? 0);
    const end = page.ends[index] ?? start;
    if (this.#kept?.page === page && this.#kept.until === start) this.#kept.until = end;
    else {
      this.#takeKept();
      this.#kept = { page, from: start, until: end };
    }
    this.#note(page.keys[index] ?? page, page.bases[index] ?? [], end - start);
  }

  page(): Page {
    this.#takeKept();
    // Avoids Node's buffer pool: a small page would keep the whole pool slab alive.
    const bytes = Buffer.allocUnsafeSlow(this.byteLength);
    let at = 0;
    for (const piece of this.#pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return { keys: this.#keys, bases: this.#bases, ends: this.#ends, bytes };
  }

  #note(key: object, basis: readonly unknown[], byteLength: number): void {
    this.byteLength += byteLength;
    this.#keys.push(key);
    this.#bases.push(basis);
    this.#ends.push(this.byteLength);
  }

  #takeKept(): void {
    if (this.#kept === null) return;
    const { page, from, until } = this.#kept;
    this.#pieces.push(page.bytes.subarray(from, until));
    this.#kept = null;
  }
}
