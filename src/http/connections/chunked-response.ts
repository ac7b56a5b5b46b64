// Mesos sends each record of a stream as one HTTP chunk, and Docker each message. Some of their clients depend on that.
import { type IncomingMessage, ServerResponse } from "../node-http.ts";

/**
 * Sends each write as its own chunk. Node would merge the writes of one tick, unless the socket is already corked. The chunks
 * still leave in one system call.
 */
export class ChunkedResponse<
  Request extends IncomingMessage = IncomingMessage,
> extends ServerResponse<Request> {
  override write(chunk: unknown, encoding?: unknown, done?: (error?: Error | null) => void): boolean {
    const { socket } = this;
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    return super.write(chunk, encoding as BufferEncoding, done);
  }
}
