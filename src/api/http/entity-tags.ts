// Adds ETags to long responses and handles If-None-Match. Cached pages are immutable, so a page is hashed by the
// identity of its buffer rather than by its contents.
import { createHash, randomUUID } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Pieces } from "../../contract/composed.ts";
import type { Reply } from "./reply.ts";

/** Pieces up to this size are rebuilt for each response, so their contents are hashed. */
const READ_BYTES_MAX = 4_096;

export class EntityTags {
  /** Salts the tags, because buffer identities are unique only within a process. */
  readonly #process: string = randomUUID();
  readonly #numbers: WeakMap<ArrayBufferLike, number> = new WeakMap();
  #next = 0;

  /**
   * Returns a long reply with its ETag, or 304 if the client has that version. Other replies are returned unchanged.
   */
  of({ method, headers }: IncomingMessage, reply: Reply): Reply {
    const { status, body } = reply;
    if (method !== "GET" || status !== 200 || typeof body === "string" || body instanceof Uint8Array)
      return reply;
    const tag = `W/"${this.#digest(body.pieces)}"`;
    const isKnown = headers["if-none-match"]?.split(",").some((known) => known.trim() === tag) === true;
    if (isKnown) return { status: 304, headers: ["ETag", tag], body: "" };
    return { ...reply, headers: ["ETag", tag, ...reply.headers] };
  }

  #digest(pieces: Pieces): string {
    const hash = createHash("sha1").update(this.#process);
    for (const piece of pieces) {
      if (piece.length <= READ_BYTES_MAX) hash.update(piece);
      else hash.update(`${this.#numberOf(piece.buffer)} ${piece.byteOffset} ${piece.length},`);
    }
    return hash.digest("base64url");
  }

  #numberOf(memory: ArrayBufferLike): number {
    const known = this.#numbers.get(memory);
    if (known !== undefined) return known;
    this.#next += 1;
    this.#numbers.set(memory, this.#next);
    return this.#next;
  }
}
