// Implements `Connection` on an upgraded socket. Both masters and agents use it.
import type { Duplex } from "node:stream";
import { AGENT_FRAME_BYTES_MAX } from "../../contract/agent-protocol.ts";
import { InvariantError } from "../../kernel/assert.ts";
import type { Connection, ConnectionHandler } from "../../kernel/ports.ts";
import { createFrameReader, encodeFrames } from "./frames.ts";

/** An open connection. `attach` sets its handler and delivers any bytes that arrived with the upgrade. */
export class SocketConnection implements Connection {
  private readonly socket: Duplex;
  private readonly read = createFrameReader(AGENT_FRAME_BYTES_MAX, (frame) => this.dispatch(frame));
  private handler: ConnectionHandler | null = null;
  private closed = false;
  /** The frames of the current event-loop tick, which are sent in one write. */
  private queued: Uint8Array[] = [];
  private queuedBytes = 0;

  constructor(socket: Duplex) {
    this.socket = socket;
  }

  /** @param head bytes of the stream that the HTTP parser has already read */
  attach(handler: ConnectionHandler, head: Uint8Array): void {
    this.handler = handler;
    this.socket.on("data", (bytes: Uint8Array) => this.receive(bytes));
    this.socket.on("error", (error: Error) => this.fail(error.message));
    this.socket.on("end", () => this.fail("closed by the peer"));
    this.socket.on("close", () => this.fail("closed"));
    handler.onOpen?.();
    if (head.byteLength > 0) this.receive(head);
  }

  /** Queues a frame until the end of the event-loop tick. The frame must not be modified before then. */
  send(frame: Uint8Array): void {
    if (this.closed) return;
    if (this.queued.length === 0) process.nextTick(() => this.flush());
    this.queued.push(frame);
    this.queuedBytes += frame.byteLength;
  }

  bufferedBytes(): number {
    return this.socket.writableLength + this.queuedBytes;
  }

  /** Closes gracefully: queued frames are still delivered if the peer reads them in time. */
  close(): void {
    if (this.closed) return;
    this.flush();
    this.closed = true;
    this.socket.end(() => this.socket.destroy());
  }

  /** Closes immediately and discards queued frames. */
  destroy(): void {
    this.closed = true;
    this.socket.destroy();
  }

  private flush(): void {
    const { queued } = this;
    this.queued = [];
    this.queuedBytes = 0;
    if (queued.length > 0 && !this.closed) this.socket.write(encodeFrames(queued));
  }

  private receive(bytes: Uint8Array): void {
    if (!this.closed && !this.read(bytes)) this.fail("a frame exceeds the size limit");
  }

  /** An exception in the handler closes only this connection. A violated invariant still crashes the process. */
  private dispatch(frame: Uint8Array): void {
    if (this.closed) return;
    try {
      this.handler?.onFrame(frame);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      this.fail(`failed to handle a frame: ${String(error)}`);
    }
  }

  private fail(reason: string): void {
    if (this.closed) return;
    this.destroy();
    this.handler?.onClose(reason);
  }
}
