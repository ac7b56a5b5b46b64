// Transfers responses from the thread that builds them to the thread that sends them. A cached page is transferred once
// and referenced by name afterwards. The sending thread therefore holds one buffer per page, which all clients share
// and from which entity tags are derived.
import type { Chunks } from "../../contract/codec/composer.ts";
import type { DeflatedChunk } from "../../http/gzip-chunks.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { concatBytes } from "../../kernel/lists.ts";

/** Pieces up to this many bytes are sent inline instead of being named. */
const INLINE_BYTES_MAX = 4_096;

export interface TransferredResponse {
  /** All inline pieces, concatenated. */
  readonly inline: Uint8Array<ArrayBuffer>;
  /** The parts in order: a number of inline bytes, or the name of a page. */
  readonly parts: readonly (number | string)[];
  /** The pages that the previous response did not contain, by name. */
  readonly pages: ReadonlyMap<string, Uint8Array<ArrayBuffer>>;
  /** Compressed pages that have not been transferred yet, by name. Empty if no client wants compression. */
  readonly compressed: ReadonlyMap<string, DeflatedChunk>;
}

/** The building thread's side. Responses to the same repeated query form a series and must be transferred in order. */
export class PageSender {
  readonly #numbers = new WeakMap<ArrayBufferLike, number>();
  readonly #previous = new Map<string, ReadonlySet<string>>();
  readonly #previousCompressed = new Map<string, ReadonlySet<string>>();
  #next = 0;

  /** Returns the pages that still need to be compressed, by name. */
  uncompressedPages(series: string | null, pieces: Chunks): ReadonlyMap<string, Uint8Array> {
    const previous = series === null ? undefined : this.#previousCompressed.get(series);
    const long = pieces.filter(({ length }) => length > INLINE_BYTES_MAX);
    const named = long.map((piece) => [this.#nameOf(piece), piece] as const);
    if (series !== null) this.#previousCompressed.set(series, new Set(named.map(([name]) => name)));
    return new Map(named.filter(([name]) => previous?.has(name) !== true));
  }

  /**
   * @param series null for a one-off query
   * @param packed the compressed forms of the pages from `uncompressedPages`
   */
  pack(
    series: string | null,
    pieces: Chunks,
    compressed: ReadonlyMap<string, DeflatedChunk> = new Map<string, DeflatedChunk>(),
  ): TransferredResponse {
    const previous = series === null ? undefined : this.#previous.get(series);
    const inline: Uint8Array[] = [];
    const parts: (number | string)[] = [];
    const pages = new Map<string, Uint8Array<ArrayBuffer>>();
    const names = new Set<string>();
    for (const piece of pieces) {
      if (piece.length <= INLINE_BYTES_MAX) {
        inline.push(piece);
        addInline(parts, piece.length);
        continue;
      }
      const name = this.#nameOf(piece);
      parts.push(name);
      names.add(name);
      if (previous?.has(name) !== true && !pages.has(name)) pages.set(name, new Uint8Array(piece));
    }
    if (series !== null) this.#previous.set(series, names);
    return { inline: concatBytes(inline), parts, pages, compressed };
  }

  /** The receiver must forget the series too. */
  forget(series: string): void {
    this.#previous.delete(series);
    this.#previousCompressed.delete(series);
  }

  /** Names a page by its buffer, whose contents never change while it is referenced. */
  #nameOf({ buffer, byteOffset, length }: Uint8Array): string {
    const number = this.#numbers.get(buffer) ?? ++this.#next;
    this.#numbers.set(buffer, number);
    return `${number} ${byteOffset} ${length}`;
  }
}

/** The sending thread's side. */
export class PageReceiver {
  readonly #previous = new Map<string, ReadonlyMap<string, Uint8Array>>();
  readonly #compressed = new WeakMap<Uint8Array, DeflatedChunk>();

  /** Returns the compressed form of a page, if it has been received. */
  compressed(piece: Uint8Array): DeflatedChunk | undefined {
    return this.#compressed.get(piece);
  }

  unpack(series: string | null, { inline, parts, pages, compressed }: TransferredResponse): Chunks {
    const previous = series === null ? undefined : this.#previous.get(series);
    const current = new Map<string, Uint8Array>();
    let at = 0;
    const pieces = parts.map((part) => {
      if (typeof part === "number") {
        at += part;
        return inline.subarray(at - part, at);
      }
      const page = assertDefined(pages.get(part) ?? previous?.get(part), "page of a response", { part });
      current.set(part, page);
      const deflated = compressed.get(part);
      if (deflated !== undefined) this.#compressed.set(page, deflated);
      return page;
    });
    if (series !== null) this.#previous.set(series, current);
    return pieces;
  }

  forget(series: string): void {
    this.#previous.delete(series);
  }
}

function addInline(parts: (number | string)[], length: number): void {
  const last = parts.at(-1);
  if (typeof last === "number" && last + length <= INLINE_BYTES_MAX) parts[parts.length - 1] = last + length;
  else parts.push(length);
}
