// HTTP as frames on the simulated network. The masters' real handlers get the part of Node's request and response that they use.
import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { pack, unpack } from "msgpackr";
import type { Connection, ConnectionHandler } from "../../kernel/ports.ts";

export const SCHEDULER_PATH = "/api/v1/scheduler";
/** Stands for the credential of a framework. */
export const PRINCIPAL_HEADER = "principal";

/** The names are in lowercase. */
export type Headers = Readonly<Record<string, string>>;

/** A connection can carry several requests at once, but only one stream, whose end closes it. */
export type RequestFrame = readonly [
  id: number,
  method: string,
  path: string,
  headers: Headers,
  body: Uint8Array,
];
export type ResponseFrame =
  | readonly [kind: "response", id: number, status: number, headers: Headers, body: Uint8Array]
  | readonly [kind: "stream", headers: Headers, first: Uint8Array]
  | readonly [kind: "chunk", bytes: Uint8Array];

/** Holds a request before it is served, and again before its response is sent. A lost message resets the connection. */
export type Interceptor = (request: RequestFrame) => Hold | undefined;
type Hold = (side: "before" | "after", proceed: (isLost: boolean) => void) => void;

const NO_HOLD: Hold = (_, proceed) => proceed(false);

export function acceptRequests(
  connection: Connection,
  serve: (request: IncomingMessage, response: ServerResponse) => void,
  intercept?: Interceptor,
): ConnectionHandler {
  const open = new Set<FrameResponse>();
  const onClose = (): void => {
    for (const response of open) response.close();
  };
  const close = (): void => {
    connection.close();
    onClose();
  };
  return {
    onClose,
    onFrame(bytes) {
      const frame = unpack(bytes) as RequestFrame;
      const hold = intercept?.(frame) ?? NO_HOLD;
      const send: Peer["send"] = (each) =>
        hold("after", (isLost) => (isLost ? close() : connection.send(pack(each))));
      const response = new FrameResponse(frame, { send, close });
      open.add(response.once("close", () => open.delete(response)));
      hold("before", (isLost) =>
        isLost ? close() : serve(response.req, response as unknown as ServerResponse),
      );
    },
  };
}

function toRequest([, method, url, headers, body]: RequestFrame, socket: object): IncomingMessage {
  const on = (event: string, listener: (chunk?: Uint8Array) => void): void => {
    if (event === "data") listener(body);
    else if (event === "end") queueMicrotask(listener);
  };
  return { method, url, headers, socket, complete: true, on } as unknown as IncomingMessage;
}

interface Peer {
  send(frame: ResponseFrame): void;
  close(): void;
}

const CR = 0x0d;
const LINE_END_BYTES = 2;

class FrameResponse extends EventEmitter {
  readonly req: IncomingMessage;
  /** Event streams write their chunks to the socket. */
  readonly socket = {
    destroyed: false,
    write: (bytes: Uint8Array, done: () => void): void => {
      this.#writeChunks(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
      queueMicrotask(done);
    },
  };
  statusCode = 200;
  headersSent = false;
  destroyed = false;
  readonly #id: number;
  readonly #peer: Peer;
  readonly #headers: Record<string, string> = {};
  readonly #body: Uint8Array[] = [];
  #isStream = false;
  /** The unwritten bytes of the current chunk, with its line end. */
  #chunkBytesLeft = 0;

  constructor(frame: RequestFrame, peer: Peer) {
    super();
    this.req = toRequest(frame, this.socket);
    this.#id = frame[0];
    this.#peer = peer;
  }

  /** An entity tag has a random salt, which would change the trace. */
  setHeader(name: string, value: string): void {
    if (name !== "ETag") this.#headers[name.toLowerCase()] = value;
  }

  writeHead(status: number, headers: readonly string[]): void {
    this.statusCode = status;
    this.headersSent = true;
    for (let i = 0; i < headers.length; i += 2) this.setHeader(headers[i] ?? "", headers[i + 1] ?? "");
  }

  write(bytes: Uint8Array, done: () => void): void {
    this.#body.push(bytes);
    queueMicrotask(done);
  }

  end(last: string | Uint8Array = ""): void {
    const body = Buffer.concat([...this.#body, Buffer.from(last)]);
    if (this.#isStream) this.#peer.close();
    else this.#peer.send(["response", this.#id, this.statusCode, this.#headers, body]);
    this.close();
  }

  destroy(): void {
    this.#peer.close();
  }

  close(): void {
    if (!this.destroyed) queueMicrotask(() => this.emit("close"));
    this.destroyed = true;
    this.socket.destroyed = true;
  }

  removeHeader(): void {}
  flushHeaders(): void {}
  setTimeout(): void {}

  /** Removes HTTP's chunked encoding. A chunk can span several writes, but the line with its length cannot. */
  #writeChunks(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      if (this.#chunkBytesLeft === 0) {
        const lineEnd = bytes.indexOf(CR, at);
        this.#chunkBytesLeft = Number.parseInt(bytes.toString("latin1", at, lineEnd), 16) + LINE_END_BYTES;
        at = lineEnd + LINE_END_BYTES;
      }
      const data = bytes.subarray(at, at + this.#chunkBytesLeft - LINE_END_BYTES);
      const length = Math.min(this.#chunkBytesLeft, bytes.length - at);
      this.#chunkBytesLeft -= length;
      at += length;
      if (data.length === 0) continue;
      this.#peer.send(this.#isStream ? ["chunk", data] : ["stream", this.#headers, data]);
      this.#isStream = true;
    }
  }
}
