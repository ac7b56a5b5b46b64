// Transfers responses from the thread that builds them to the thread that sends them. A cached page is transferred once
// and referenced by name afterwards. The sending thread therefore holds one buffer per page, which all clients share
// and from which entity tags are derived.
import type { Pieces } from "../../contract/composed.ts";
import type { Packed } from "../../contract/packed-pieces.ts";
import { present } from "../../kernel/assert.ts";

/** Pieces up to this many bytes are sent inline instead of being named. */
const TEXT_BYTES_MAX = 4_096;

export interface HandedOver {
  /** All inline pieces, concatenated. */
  readonly texts: Uint8Array<ArrayBuffer>;
  /** The parts in order: a number of inline bytes, or the name of a page. */
  readonly parts: readonly (number | string)[];
  /** The pages that the previous response did not contain, by name. */
  readonly pages: ReadonlyMap<string, Uint8Array<ArrayBuffer>>;
  /** Compressed pages that have not been transferred yet, by name. Empty if no client wants compression. */
  readonly packed: ReadonlyMap<string, Packed>;
}

/** The building thread's side. Responses to the same repeated query form a series and must be transferred in order. */
export class HandingOver {
  readonly #numbers = new WeakMap<ArrayBufferLike, number>();
  readonly #before = new Map<string, ReadonlySet<string>>();
  readonly #packedBefore = new Map<string, ReadonlySet<string>>();
  #next = 0;

  /** Returns the pages that still need to be compressed, by name. */
  unpacked(series: string | null, pieces: Pieces): ReadonlyMap<string, Uint8Array> {
    const before = series === null ? undefined : this.#packedBefore.get(series);
    const long = pieces.filter(({ length }) => length > TEXT_BYTES_MAX);
    const named = long.map((piece) => [this.#nameOf(piece), piece] as const);
    if (series !== null) this.#packedBefore.set(series, new Set(named.map(([name]) => name)));
    return new Map(named.filter(([name]) => before?.has(name) !== true));
  }

  /**
   * @param series null for a one-off query
   * @param packed the compressed forms of the pages from `uncompressedPages`
   */
  pack(
    series: string | null,
    pieces: Pieces,
    packed: ReadonlyMap<string, Packed> = new Map<string, Packed>(),
  ): HandedOver {
    const before = series === null ? undefined : this.#before.get(series);
    const texts: Uint8Array[] = [];
    const parts: (number | string)[] = [];
    const pages = new Map<string, Uint8Array<ArrayBuffer>>();
    const names = new Set<string>();
    for (const piece of pieces) {
      if (piece.length <= TEXT_BYTES_MAX) {
        texts.push(piece);
        addText(parts, piece.length);
        continue;
      }
      const name = this.#nameOf(piece);
      parts.push(name);
      names.add(name);
      if (before?.has(name) !== true && !pages.has(name)) pages.set(name, new Uint8Array(piece));
    }
    if (series !== null) this.#before.set(series, names);
    return { texts: joined(texts), parts, pages, packed };
  }

  /** The receiver must forget the series too. */
  forget(series: string): void {
    this.#before.delete(series);
    this.#packedBefore.delete(series);
  }

  /** Names a page by its buffer, whose contents never change while it is referenced. */
  #nameOf({ buffer, byteOffset, length }: Uint8Array): string {
    const number = this.#numbers.get(buffer) ?? ++this.#next;
    this.#numbers.set(buffer, number);
    return `${number} ${byteOffset} ${length}`;
  }
}

/** The sending thread's side. */
export class TakingOver {
  readonly #before = new Map<string, ReadonlyMap<string, Uint8Array>>();
  readonly #packed = new WeakMap<Uint8Array, Packed>();

  /** Returns the compressed form of a page, if it has been received. */
  packed(piece: Uint8Array): Packed | undefined {
    return this.#packed.get(piece);
  }

  unpack(series: string | null, { texts, parts, pages, packed }: HandedOver): Pieces {
    const before = series === null ? undefined : this.#before.get(series);
    const now = new Map<string, Uint8Array>();
    let at = 0;
    const pieces = parts.map((part) => {
      if (typeof part === "number") {
        at += part;
        return texts.subarray(at - part, at);
      }
      const page = present(pages.get(part) ?? before?.get(part), "page of a response", { part });
      now.set(part, page);
      const form = packed.get(part);
      if (form !== undefined) this.#packed.set(page, form);
      return page;
    });
    if (series !== null) this.#before.set(series, now);
    return pieces;
  }

  forget(series: string): void {
    this.#before.delete(series);
  }
}

function addText(parts: (number | string)[], length: number): void {
  const last = parts.at(-1);
  if (typeof last === "number" && last + length <= TEXT_BYTES_MAX) parts[parts.length - 1] = last + length;
  else parts.push(length);
}

function joined(texts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(texts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const text of texts) {
    bytes.set(text, at);
    at += text.length;
  }
  return bytes;
}
