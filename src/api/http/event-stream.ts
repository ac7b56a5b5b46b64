// A streaming response of RecordIO records, one per HTTP chunk. A client that falls too far behind is disconnected,
// which bounds its memory use and keeps it from delaying others.
import type { ServerResponse } from "node:http";
import { type Chunks, totalLength } from "../../contract/codec/composer.ts";
import { SEND_WINDOW_BYTES, STREAM_CLOSE_TIMEOUT_MS } from "../limits.ts";
import type { Backlog } from "./backlog.ts";
import { writeDigits } from "./digits.ts";
import { writeHead } from "./reply.ts";
import { SendQueue } from "./send-queue.ts";

/** The overhead of a chunk: its length in hex and two line endings. */
const CHUNK_FRAMING_BYTES_MAX = 12;

/** A record that serializes itself directly into the output buffer. */
export interface RecordSource {
  readonly byteLength: number;
  /** @returns the end offset */
  write(buffer: Buffer, start: number): number;
}

export interface EventStreamOptions {
  readonly response: ServerResponse;
  readonly backlog: Backlog;
  /** Describes the stream in log messages. */
  readonly description: string;
  /** The limit of unsent bytes, not counting the first record. */
  readonly unsentBytesMax: number;
  /** Called once, whichever side closed the stream, with a short reason. */
  onClosed(reason: string): void;
}

export class EventStream {
  private readonly options: EventStreamOptions;
  private readonly queue: SendQueue;
  private unsentBytesMax: number;
  private opened = false;
  private closed = false;
  private ending = false;
  /** The records of the current event-loop tick, which are sent in one write. */
  private batch: (Uint8Array | RecordSource)[] = [];
  private batchBytes = 0;
  /** The bytes sent in response to the client's own calls since it last caught up. */
  private requestedBytes = 0;

  constructor(options: EventStreamOptions) {
    const { response, backlog, description } = options;
    this.options = options;
    this.unsentBytesMax = options.unsentBytesMax;
    this.queue = new SendQueue({
      backlog,
      description,
      write: (bytes, done) => void response.socket?.write(bytes, done),
      onEmpty: () => this.onEmpty(),
      onDisconnect: (reason) => this.drop(reason),
    });
    response.on("close", () => {
      this.queue.close();
      this.finish("client disconnected");
    });
    response.on("error", () => this.finish("connection failed"));
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** Whether the unsent data exceeds the send window. */
  get isBehind(): boolean {
    return this.queue.unsentBytes > SEND_WINDOW_BYTES;
  }

  /**
   * @param headers alternating names and values, without Date and Transfer-Encoding
   * @param first the first record
   */
  open(headers: readonly string[], date: string, first: Chunks): void {
    if (this.closed) return;
    const { response } = this.options;
    this.opened = true;
    const length = totalLength(first);
    this.unsentBytesMax += length;
    this.queue.responseBytes = length;
    writeHead(response, 200, ["Transfer-Encoding", "chunked", ...headers], date);
    response.flushHeaders();
    if (response.socket === null) this.writePipelined(first);
    else {
      this.queue.start();
      const [only, ...more] = first;
      if (only !== undefined && more.length === 0) this.queue.push(encodeChunks([only]));
      else for (const piece of asChunk(first, length)) this.queue.push(piece);
    }
  }

  send(record: Uint8Array | RecordSource): void {
    if (this.closed || !this.opened) return;
    if (this.batch.length === 0) process.nextTick(() => this.flush());
    this.batch.push(record);
    this.batchBytes += record.byteLength;
    this.checkUnsent();
  }

  /** Sends a record that the client requested. It does not count toward the limit of unsent bytes. */
  sendRequested(record: Uint8Array | RecordSource): void {
    this.requestedBytes += record.byteLength;
    this.send(record);
  }

  /** @param chunks the output of `encodeChunks`, which may be shared with other streams */
  sendChunks(chunks: Uint8Array): void {
    if (this.closed || !this.opened) return;
    this.flush();
    this.queue.push(chunks);
    this.checkUnsent();
  }

  /** Ends the response gracefully: queued records are still delivered. */
  end(): void {
    if (this.closed) return;
    const { response } = this.options;
    if (this.opened) response.setTimeout(STREAM_CLOSE_TIMEOUT_MS);
    this.flush();
    this.finish("ended");
    this.ending = true;
    if (this.queue.unsentBytes === 0) this.endIfDrained();
  }

  /** Destroys the connection and discards queued records. */
  drop(reason: string): void {
    if (this.closed) return;
    this.finish(reason);
    this.options.response.destroy();
  }

  private onEmpty(): void {
    this.requestedBytes = 0;
    this.endIfDrained();
  }

  private endIfDrained(): void {
    if (this.ending) this.options.response.end();
  }

  private checkUnsent(): void {
    const unsentBytes = this.queue.unsentBytes + this.batchBytes;
    if (unsentBytes > this.unsentBytesMax + this.requestedBytes) this.drop("reader too slow");
  }

  private flush(): void {
    const { batch } = this;
    this.batch = [];
    this.batchBytes = 0;
    if (batch.length > 0 && !this.closed) this.queue.push(encodeChunks(batch));
  }

  /** A pipelined response has no socket until the earlier responses finish, so Node buffers what is written. */
  private writePipelined(first: Chunks): void {
    const { response } = this.options;
    for (const piece of first.slice(0, -1)) response.write(piece);
    response.write(first.at(-1), () => this.queue.start());
  }

  private finish(reason: string): void {
    if (this.closed) return;
    this.closed = true;
    this.options.onClosed(reason);
  }
}

/** Frames the pieces as one chunk without copying them. */
function asChunk(pieces: Chunks, length: number): Chunks {
  return [Buffer.from(`${length.toString(16)}\r\n`), ...pieces, Buffer.from("\r\n")];
}

/** Encodes each record as an HTTP chunk, all in one buffer. Node would use several writes per record. */
export function encodeChunks(records: readonly (Uint8Array | RecordSource)[]): Uint8Array {
  let size = 0;
  for (const { byteLength } of records) size += CHUNK_FRAMING_BYTES_MAX + byteLength;
  const chunks = Buffer.allocUnsafe(size);
  let at = 0;
  for (const record of records) {
    at = writeLineEnd(chunks, writeDigits(chunks, at, record.byteLength, 16));
    at = writeLineEnd(chunks, writeRecord(record, chunks, at));
  }
  return chunks.subarray(0, at);
}

function writeLineEnd(buffer: Buffer, start: number): number {
  buffer[start] = 0x0d;
  buffer[start + 1] = 0x0a;
  return start + 2;
}

function writeRecord(record: Uint8Array | RecordSource, buffer: Buffer, start: number): number {
  if (!(record instanceof Uint8Array)) return record.write(buffer, start);
  buffer.set(record, start);
  return start + record.byteLength;
}
