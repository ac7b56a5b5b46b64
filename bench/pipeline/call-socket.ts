// A minimal HTTP client connection with optional pipelining (RFC 9112, section 9.3.2), as in Mesos' scheduler library.
// It is hand-written to save CPU, because the benchmark shares its cores with the masters.
import { connect, type Socket } from "node:net";

const ACCEPTED = Buffer.from("HTTP/1.1 202 ", "latin1");
const HEAD_END = "\r\n\r\n";

export class CallSocket {
  private readonly socket: Socket;
  /** Callbacks of the calls in flight, oldest first. */
  private readonly waiting: (() => void)[] = [];
  private readonly callsMax: number;
  /** The buffered part of an incomplete response. */
  private rest: Buffer = Buffer.alloc(0);

  /**
   * @param onFailure called on a response other than 202, or if the connection closes before `close`
   * @param callsMax maximum number of calls in flight
   */
  constructor(api: string, onFailure: (reason: string) => void, callsMax = 1) {
    const [host = "", port = ""] = api.split(":");
    this.callsMax = callsMax;
    this.socket = connect({ host, port: Number(port), noDelay: true });
    this.socket.on("data", (bytes) => this.onData(bytes, onFailure));
    this.socket.on("error", (error) => onFailure(error.message));
    this.socket.on("close", () => {
      if (this.waiting.length > 0) onFailure("the connection closed before the response arrived");
    });
  }

  /** Calls `done` on the 202. Calls of one event-loop tick are written together. */
  send(request: Uint8Array, done: () => void): void {
    if (this.waiting.length === this.callsMax) throw new Error(`more than ${this.callsMax} calls in flight`);
    this.waiting.push(done);
    if (this.callsMax > 1 && this.socket.writableCorked === 0) {
      this.socket.cork();
      setImmediate(() => this.socket.uncork());
    }
    this.socket.write(request);
  }

  close(): void {
    this.waiting.length = 0;
    this.socket.destroy();
  }

  private onData(bytes: Buffer, onFailure: (reason: string) => void): void {
    let rest = this.rest.length === 0 ? bytes : Buffer.concat([this.rest, bytes]);
    for (let end = rest.indexOf(HEAD_END); end >= 0; end = rest.indexOf(HEAD_END)) {
      if (!rest.subarray(0, ACCEPTED.length).equals(ACCEPTED)) {
        onFailure(rest.toString("utf8"));
        return;
      }
      rest = rest.subarray(end + HEAD_END.length);
      this.waiting.shift()?.();
    }
    this.rest = rest;
  }
}

/** Builds a complete POST to the scheduler API with a protobuf body. @param streamId null for SUBSCRIBE */
export function schedulerRequest(api: string, streamId: string | null, body: Uint8Array): Buffer {
  const head = [
    "POST /api/v1/scheduler HTTP/1.1",
    `Host: ${api}`,
    "Content-Type: application/x-protobuf",
    streamId === null ? "Accept: application/x-protobuf" : `Mesos-Stream-Id: ${streamId}`,
    `Content-Length: ${body.length}`,
  ];
  return Buffer.concat([Buffer.from(head.join("\r\n") + HEAD_END, "latin1"), body]);
}
