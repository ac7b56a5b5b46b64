// Compresses replies with gzip for clients that accept it. Each page of a long reply is compressed once and then
// shared, either by the thread that built it or here. Here, replies are compressed one at a time, because log writes
// use the same thread pool.
import type { IncomingMessage, ServerResponse } from "node:http";
import { lengthOf, type Pieces } from "../../contract/composed.ts";
import { gzipped, isWorthGzip } from "../../contract/gzip.ts";
import { gzipOf, type Packed, packedElsewhere } from "../../contract/packed-pieces.ts";
import type { LongBody, Reply } from "./reply.ts";

/** Smaller pieces differ between responses, so they are compressed together with their neighbors. Bytes. */
const PART_BYTES_MIN = 4_096;

export class Compressor {
  readonly #packedBefore: (part: Uint8Array) => Packed | undefined;
  readonly #parts = new WeakMap<Uint8Array, Packed>();
  readonly #made = new WeakMap<Pieces, Promise<Pieces | null>>();
  /** Caches short bodies, because several web UI clients receive the same buffer. */
  readonly #madeShort = new WeakMap<Uint8Array, Promise<Uint8Array>>();
  #turn: Promise<unknown> = Promise.resolve();

  /** @param findPrecompressed returns a piece's compressed form if another thread has produced it */
  constructor(packedBefore: (part: Uint8Array) => Packed | undefined = () => undefined) {
    this.#packedBefore = packedBefore;
  }

  /** Returns most replies unchanged and synchronously. */
  of(response: ServerResponse, reply: Reply): Reply | Promise<Reply> {
    const { method, headers } = response.req;
    const { status, body } = reply;
    if (status !== 200 || method === "HEAD") return reply;
    const length =
      typeof body === "string" ? body.length : isLong(body) ? lengthOf(body.pieces) : body.length;
    if (!isWorthGzip(length, headers["accept-encoding"])) return reply;
    return isLong(body) ? this.#long(response, reply, body) : this.#short(reply, body);
  }

  async #short(reply: Reply, body: string | Uint8Array): Promise<Reply> {
    const bytes = typeof body === "string" ? Buffer.from(body) : body;
    const made = this.#madeShort.get(bytes) ?? gzipped([bytes]).then(Buffer.concat);
    this.#madeShort.set(bytes, made);
    const compressed = await made;
    return { ...reply, headers: encodedHeaders(reply, [compressed]), body: compressed };
  }

  async #long(response: ServerResponse, reply: Reply, { pieces, backlog }: LongBody): Promise<Reply> {
    const compressed = await (this.#made.get(pieces) ?? this.#inTurn(response, pieces));
    if (compressed === null) return reply;
    return { ...reply, headers: encodedHeaders(reply, compressed), body: { pieces: compressed, backlog } };
  }

  /**
   * Queues the compression. Resolves to null if the client disconnected first; other clients waiting for it then get
   * the body uncompressed.
   */
  #inTurn(response: ServerResponse, pieces: Pieces): Promise<Pieces | null> {
    const made = this.#turn.then(() => {
      if (!response.destroyed) return this.#gzipped(pieces);
      this.#made.delete(pieces);
      return null;
    });
    this.#turn = made.catch(() => undefined);
    this.#made.set(pieces, made);
    return made;
  }

  async #gzipped(pieces: Pieces): Promise<Pieces> {
    const parts: Packed[] = [];
    let texts: Uint8Array[] = [];
    const packTexts = async (): Promise<void> => {
      if (texts.length > 0) parts.push(await packedElsewhere(Buffer.concat(texts)));
      texts = [];
    };
    for (const piece of pieces) {
      if (piece.length < PART_BYTES_MIN) texts.push(piece);
      else {
        await packTexts();
        parts.push(this.#packedBefore(piece) ?? this.#parts.get(piece) ?? (await this.#pack(piece)));
      }
    }
    await packTexts();
    return gzipOf(parts);
  }

  async #pack(piece: Uint8Array): Promise<Packed> {
    const packed = await packedElsewhere(piece);
    this.#parts.set(piece, packed);
    return packed;
  }
}

export function wantsGzip({ headers }: Pick<IncomingMessage, "headers">): boolean {
  return isWorthGzip(Number.POSITIVE_INFINITY, headers["accept-encoding"]);
}

function isLong(body: Reply["body"]): body is LongBody {
  return typeof body !== "string" && !(body instanceof Uint8Array);
}

function encodedHeaders({ headers }: Reply, body: Pieces): readonly string[] {
  const length = headers.indexOf("Content-Length");
  return ["Content-Encoding", "gzip", ...headers.with(length + 1, `${lengthOf(body)}`)];
}
