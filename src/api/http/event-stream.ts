// A streaming response of RecordIO records, one per HTTP chunk. A client that falls too far behind is disconnected,
// which bounds its memory use and keeps it from delaying others.
import type { ServerResponse } from "node:http";
import { lengthOf, type Pieces } from "../../contract/composed.ts";
import { SEND_WINDOW_BYTES, STREAM_ENDING_MS_MAX } from "../limits.ts";
import type { Backlog } from "./backlog.ts";
import { writeHead } from "./reply.ts";
import { SendQueue } from "./send-queue.ts";

/** The overhead of a chunk: its length in hex and two line endings. */
const CHUNK_FRAMING_BYTES_MAX = 12;

/** A record that serializes itself directly into the output buffer. */
export interface RecordSource {
  readonly byteLength: number;
  /** @returns the end offset */
  write(memory: Buffer, start: number): number;
}

export interface EventStreamOptions {
  readonly response: ServerResponse;
  readonly backlog: Backlog;
  /** Describes the stream in log messages. */
  readonly what: string;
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
  private gathered: (Uint8Array | RecordSource)[] = [];
  private gatheredBytes = 0;
  /** The bytes sent in response to the client's own calls since it last caught up. */
  private askedBytes = 0;

  constructor(options: EventStreamOptions) {
    const { response, backlog, what } = options;
    this.options = options;
    this.unsentBytesMax = options.unsentBytesMax;
    this.queue = new SendQueue({
      backlog,
      what,
      write: (bytes, done) => void response.socket?.write(bytes, done),
      onEmpty: () => this.onEmpty(),
      onCut: (reason) => this.drop(reason),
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
  open(headers: readonly string[], date: string, first: Pieces): void {
    if (this.closed) return;
    const { response } = this.options;
    this.opened = true;
    const length = lengthOf(first);
    this.unsentBytesMax += length;
    this.queue.answerBytes = length;
    writeHead(response, 200, ["Transfer-Encoding", "chunked", ...headers], date);
    response.flushHeaders();
    if (response.socket === null) this.wait(first);
    else {
      this.queue.start();
      const [only, ...more] = first;
      if (only !== undefined && more.length === 0) this.queue.push(chunksOf([only]));
      else for (const piece of asChunk(first, length)) this.queue.push(piece);
    }
  }

  send(record: Uint8Array | RecordSource): void {
    if (this.closed || !this.opened) return;
    if (this.gathered.length === 0) process.nextTick(() => this.release());
    this.gathered.push(record);
    this.gatheredBytes += record.byteLength;
    this.checkUnsent();
  }

  /** Sends a record that the client requested. It does not count toward the limit of unsent bytes. */
  answer(record: Uint8Array | RecordSource): void {
    this.askedBytes += record.byteLength;
    this.send(record);
  }

  /** @param chunks the output of `encodeChunks`, which may be shared with other streams */
  sendChunks(chunks: Uint8Array): void {
    if (this.closed || !this.opened) return;
    this.release();
    this.queue.push(chunks);
    this.checkUnsent();
  }

  /** Ends the response gracefully: queued records are still delivered. */
  end(): void {
    if (this.closed) return;
    const { response } = this.options;
    if (this.opened) response.setTimeout(STREAM_ENDING_MS_MAX);
    this.release();
    this.finish("ended");
    this.ending = true;
    if (this.queue.unsentBytes === 0) this.endIfAsked();
  }

  /** Destroys the connection and discards queued records. */
  drop(reason: string): void {
    if (this.closed) return;
    this.finish(reason);
    this.options.response.destroy();
  }

  private onEmpty(): void {
    this.askedBytes = 0;
    this.endIfAsked();
  }

  private endIfAsked(): void {
    if (this.ending) this.options.response.end();
  }

  private checkUnsent(): void {
    const unsentBytes = this.queue.unsentBytes + this.gatheredBytes;
    if (unsentBytes > this.unsentBytesMax + this.askedBytes) this.drop("reader too slow");
  }

  private release(): void {
    const { gathered } = this;
    this.gathered = [];
    this.gatheredBytes = 0;
    if (gathered.length > 0 && !this.closed) this.queue.push(chunksOf(gathered));
  }

  /** A pipelined response has no socket until the earlier responses finish, so Node buffers what is written. */
  private wait(first: Pieces): void {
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
function asChunk(pieces: Pieces, length: number): Pieces {
  return [Buffer.from(`${length.toString(16)}\r\n`), ...pieces, Buffer.from("\r\n")];
}

/** Encodes each record as an HTTP chunk, all in one buffer. Node would use several writes per record. */
export function chunksOf(records: readonly (Uint8Array | RecordSource)[]): Uint8Array {
  let size = 0;
  for (const { byteLength } of records) size += CHUNK_FRAMING_BYTES_MAX + byteLength;
  const chunks = Buffer.allocUnsafe(size);
  let at = 0;
  for (const record of records) {
    at += chunks.write(`${record.byteLength.toString(16)}\r\n`, at, "latin1");
    at = writeRecord(record, chunks, at);
    at += chunks.write("\r\n", at, "latin1");
  }
  return chunks.subarray(0, at);
}

function writeRecord(record: Uint8Array | RecordSource, memory: Buffer, start: number): number {
  if (!(record instanceof Uint8Array)) return record.write(memory, start);
  memory.set(record, start);
  return start + record.byteLength;
}
