// A minimal HTTP client connection with optional pipelining (RFC 9112, section 9.3.2), as in Mesos' scheduler library.
// It is hand-written to save CPU, because the benchmark shares its cores with the masters.
import { connect, type Socket } from "node:net";

const SUCCESS = "HTTP/1.1 20";
const CONTENT_LENGTH = "Content-Length: ";
const HEAD_END = "\r\n\r\n";

export class CallSocket {
  private readonly socket: Socket;
  /** Callbacks of the calls in flight, oldest first. */
  private readonly waiting: (() => void)[] = [];
  private readonly callsMax: number;
  /** The buffered part of an incomplete response. */
  private rest = "";

  /**
   * @param onFailure called on an error response, or if the connection closes before `close`
   * @param callsMax maximum number of calls in flight
   */
  constructor(api: string, onFailure: (reason: string) => void, callsMax = 1) {
    const [host = "", port = ""] = api.split(":");
    this.callsMax = callsMax;
    this.socket = connect({ host, port: Number(port), noDelay: true });
    this.socket.on("data", (bytes: Buffer) => this.onData(bytes, onFailure));
    this.socket.on("error", (error) => onFailure(error.message));
    this.socket.on("close", () => {
      if (this.waiting.length > 0) onFailure("the connection closed before the response arrived");
    });
  }

  /** Calls `done` on a successful response. Calls of one event-loop tick are written together. */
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
    const text = this.rest + bytes.toString("latin1");
    let at = 0;
    for (let end = responseEnd(text, at); end >= 0; end = responseEnd(text, at)) {
      if (!text.startsWith(SUCCESS, at)) {
        onFailure(text.slice(at));
        return;
      }
      at = end;
      this.waiting.shift()?.();
    }
    this.rest = text.slice(at);
  }
}

/** Returns -1 if the response at `start` is incomplete. */
function responseEnd(text: string, start: number): number {
  const headEnd = text.indexOf(HEAD_END, start);
  if (headEnd < 0) return -1;
  const header = text.indexOf(CONTENT_LENGTH, start);
  const hasLength = header >= 0 && header < headEnd;
  const length = hasLength ? Number.parseInt(text.slice(header + CONTENT_LENGTH.length, headEnd), 10) : 0;
  const end = headEnd + HEAD_END.length + length;
  return end <= text.length ? end : -1;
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
