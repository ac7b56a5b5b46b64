// Compresses replies with gzip for clients that accept it. Each page of a long reply is compressed once and then
// shared, either by the thread that built it or here. Here, replies are compressed one at a time, because log writes
// use the same thread pool.
import type { IncomingMessage, ServerResponse } from "node:http";
import { type Chunks, totalLength } from "../../contract/codec/composer.ts";
import { gzipChunks, shouldGzip } from "../../http/gzip.ts";
import { assembleGzip, type DeflatedChunk, deflateChunkAsync } from "../../http/gzip-chunks.ts";
import type { LongBody, Reply } from "./reply.ts";

/** Smaller pieces differ between responses, so they are compressed together with their neighbors. Bytes. */
const PART_BYTES_MIN = 4_096;

export class Compressor {
  readonly #findPrecompressed: (part: Uint8Array) => DeflatedChunk | undefined;
  readonly #parts = new WeakMap<Uint8Array, DeflatedChunk>();
  readonly #longBodies = new WeakMap<Chunks, Promise<Chunks | null>>();
  /** Caches short bodies, because several web UI clients receive the same buffer. */
  readonly #shortBodies = new WeakMap<Uint8Array, Promise<Uint8Array>>();
  #queue: Promise<unknown> = Promise.resolve();

  /** @param findPrecompressed returns a piece's compressed form if another thread has produced it */
  constructor(findPrecompressed: (part: Uint8Array) => DeflatedChunk | undefined = () => undefined) {
    this.#findPrecompressed = findPrecompressed;
  }

  /** Returns most replies unchanged and synchronously. */
  compress(response: ServerResponse, reply: Reply): Reply | Promise<Reply> {
    const { method, headers } = response.req;
    const { status, body } = reply;
    if (status !== 200 || method === "HEAD") return reply;
    const length =
      typeof body === "string" ? body.length : isLong(body) ? totalLength(body.pieces) : body.length;
    if (!shouldGzip(length, headers["accept-encoding"])) return reply;
    return isLong(body) ? this.#compressLong(response, reply, body) : this.#compressShort(reply, body);
  }

  async #compressShort(reply: Reply, body: string | Uint8Array): Promise<Reply> {
    const bytes = typeof body === "string" ? Buffer.from(body) : body;
    const pending = this.#shortBodies.get(bytes) ?? gzipChunks([bytes]).then(Buffer.concat);
    this.#shortBodies.set(bytes, pending);
    const compressed = await pending;
    return { ...reply, headers: encodedHeaders(reply, [compressed]), body: compressed };
  }

  async #compressLong(response: ServerResponse, reply: Reply, { pieces, backlog }: LongBody): Promise<Reply> {
    const compressed = await (this.#longBodies.get(pieces) ?? this.#enqueue(response, pieces));
    if (compressed === null) return reply;
    return { ...reply, headers: encodedHeaders(reply, compressed), body: { pieces: compressed, backlog } };
  }

  /**
   * Queues the compression. Resolves to null if the client disconnected first; other clients waiting for it then get
   * the body uncompressed.
   */
  #enqueue(response: ServerResponse, pieces: Chunks): Promise<Chunks | null> {
    const pending = this.#queue.then(() => {
      if (!response.destroyed) return this.#gzip(pieces);
      this.#longBodies.delete(pieces);
      return null;
    });
    this.#queue = pending.catch(() => undefined);
    this.#longBodies.set(pieces, pending);
    return pending;
  }

  async #gzip(pieces: Chunks): Promise<Chunks> {
    const parts: DeflatedChunk[] = [];
    let smallPieces: Uint8Array[] = [];
    const deflateSmallPieces = async (): Promise<void> => {
      if (smallPieces.length > 0) parts.push(await deflateChunkAsync(Buffer.concat(smallPieces)));
      smallPieces = [];
    };
    for (const piece of pieces) {
      if (piece.length < PART_BYTES_MIN) smallPieces.push(piece);
      else {
        await deflateSmallPieces();
        parts.push(this.#findPrecompressed(piece) ?? this.#parts.get(piece) ?? (await this.#deflate(piece)));
      }
    }
    await deflateSmallPieces();
    return assembleGzip(parts);
  }

  async #deflate(piece: Uint8Array): Promise<DeflatedChunk> {
    const compressed = await deflateChunkAsync(piece);
    this.#parts.set(piece, compressed);
    return compressed;
  }
}

export function acceptsGzip({ headers }: Pick<IncomingMessage, "headers">): boolean {
  return shouldGzip(Number.POSITIVE_INFINITY, headers["accept-encoding"]);
}

function isLong(body: Reply["body"]): body is LongBody {
  return typeof body !== "string" && !(body instanceof Uint8Array);
}

function encodedHeaders({ headers }: Reply, body: Chunks): readonly string[] {
  const length = headers.indexOf("Content-Length");
  return ["Content-Encoding", "gzip", ...headers.with(length + 1, `${totalLength(body)}`)];
}
