// Carries many byte streams over one TCP socket, for more agents than a process may have open files. A record is a
// length-prefixed frame with a stream id and data; a record without data closes its stream.
import type { Socket } from "node:net";
import { createFrameReader, encodeFrames } from "../../src/api/agents/frames.ts";

/** A master accepts multiplexed connections on its API port plus this. */
export const MULTIPLEXER_PORT_OFFSET = 7;
const ID_BYTES = 4;

/** One direction of a byte stream. */
export interface Sink {
  write(bytes: Uint8Array): void;
  close(): void;
}

export class Multiplexer {
  readonly #socket: Socket;
  readonly #streams = new Map<number, Sink>();
  #records: Uint8Array[] = [];
  #lastOpened = 0;

  /** @param accept receives the sink toward the peer, and returns the sink for the peer's data */
  constructor(socket: Socket, accept?: (peer: Sink) => Sink) {
    this.#socket = socket;
    const read = createFrameReader(Number.POSITIVE_INFINITY, (record) => {
      const id = new DataView(record.buffer, record.byteOffset).getUint32(0);
      if (accept !== undefined && id > this.#lastOpened) {
        this.#lastOpened = id;
        this.#streams.set(id, accept(this.#sinkOf(id)));
      }
      const stream = this.#streams.get(id);
      if (record.length > ID_BYTES) stream?.write(record.subarray(ID_BYTES));
      else if (this.#streams.delete(id)) stream?.close();
    });
    socket.on("data", read);
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      for (const stream of this.#streams.values()) stream.close();
      this.#streams.clear();
    });
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  /** The caller must write to the returned sink before it opens another stream. */
  open(receiver: Sink): Sink {
    this.#streams.set(++this.#lastOpened, receiver);
    return this.#sinkOf(this.#lastOpened);
  }

  #sinkOf(id: number): Sink {
    return {
      write: (bytes) => this.#send(id, bytes),
      close: () => {
        if (this.#streams.delete(id)) this.#send(id, new Uint8Array());
      },
    };
  }

  #send(id: number, bytes: Uint8Array): void {
    if (this.isClosed) return;
    const record = Buffer.allocUnsafe(ID_BYTES + bytes.length);
    record.writeUInt32BE(id);
    record.set(bytes, ID_BYTES);
    if (this.#records.push(record) > 1) return;
    setImmediate(() => {
      this.#socket.write(encodeFrames(this.#records));
      this.#records = [];
    });
  }
}
