// Sends the responses to pipelined requests together. Node writes each response only after the previous write has
// completed, which costs a system call, a packet and a TLS record per response.
import type { Socket } from "node:net";

/** Above this, the writer waits for the socket, so backpressure works as usual. */
const HELD_BYTES_MAX = 16 * 1024;

type Callback = (error?: Error | null) => void;

interface Chunk {
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}

const coalescing = new WeakSet<Socket>();

/** From now on, small writes complete at once and are sent at the end of the event-loop iteration. Idempotent. */
export function coalesceWrites(socket: Socket): void {
  if (coalescing.has(socket) || socket._writev === undefined) return;
  coalescing.add(socket);
  const buffer = new WriteBuffer(socket._writev.bind(socket), (error) => socket.destroy(error));
  const [final, destroy] = [socket._final.bind(socket), socket._destroy.bind(socket)];
  socket._write = (chunk, encoding, done) => buffer.write([{ chunk, encoding }], done);
  socket._writev = (chunks, done) => buffer.write(chunks, done);
  socket._final = (done) => buffer.drain((error) => (error ? done(error) : final(done)));
  socket._destroy = (error, done) => {
    if (!error) buffer.flush();
    buffer.close();
    destroy(error, done);
  };
}

/** Keeps at most one write in flight, which TLS sockets require. */
class WriteBuffer {
  readonly #writev: (chunks: Chunk[], done: Callback) => void;
  readonly #onError: (error: Error) => void;
  #held: Chunk[] = [];
  #heldBytes = 0;
  /** Called when the held chunks are written. A stream waits for it before it writes again. */
  #onWritten: Callback | null = null;
  #isWriting = false;
  #isClosed = false;

  constructor(writev: (chunks: Chunk[], done: Callback) => void, onError: (error: Error) => void) {
    this.#writev = writev;
    this.#onError = onError;
  }

  write(chunks: readonly Chunk[], done: Callback): void {
    for (const { chunk } of chunks) this.#heldBytes += chunk.length;
    const isSmall = this.#heldBytes <= HELD_BYTES_MAX;
    if (isSmall && this.#held.length === 0) setImmediate(() => this.flush());
    for (const { chunk, encoding } of chunks) {
      // The writer may reuse its buffer after `done`.
      this.#held.push({ chunk: isSmall && typeof chunk !== "string" ? Buffer.from(chunk) : chunk, encoding });
    }
    if (isSmall) done();
    else this.drain(done);
  }

  drain(done: Callback): void {
    this.#onWritten = done;
    this.flush();
  }

  flush(): void {
    if (this.#isWriting) return;
    const [chunks, done] = [this.#held, this.#onWritten];
    this.#held = [];
    this.#heldBytes = 0;
    this.#onWritten = null;
    if (this.#isClosed) done?.(new Error("the socket is closed"));
    else if (chunks.length === 0) done?.();
    else this.#send(chunks, done);
  }

  close(): void {
    this.#isClosed = true;
  }

  #send(chunks: Chunk[], done: Callback | null): void {
    this.#isWriting = true;
    this.#writev(chunks, (error) => {
      this.#isWriting = false;
      if (done !== null) done(error);
      else if (error) this.#onError(error);
      this.flush();
    });
  }
}
