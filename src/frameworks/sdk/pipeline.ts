// HTTP/1.1 pipelining (RFC 9112, section 9.3.2) for small calls, as in Mesos' own scheduler library. The calls of one
// event-loop tick are written together, so the master can commit them in one batch.
import { createRequire } from "node:module";
import { connect, type Socket } from "node:net";
import type * as Tls from "node:tls";
import type { Trust } from "../../contract/cluster-request.ts";
import { DEFAULT_PORTS, readAddress } from "../../kernel/address.ts";
import { FrameworkError } from "./errors.ts";
import { ANSWER_BYTES_MAX } from "./limits.ts";
import { requestTimeoutMs, type TransportAnswer, type TransportRequest } from "./outside.ts";

interface Waiting {
  readonly sentAt: number;
  readonly timeoutMs: number;
  readonly resolve: (answer: TransportAnswer) => void;
  readonly reject: (error: Error) => void;
}

const HEAD_END = "\r\n\r\n";
const STATUS_LINE = /^HTTP\/1\.\d (\d{3})/;
/** Interval for checking whether the oldest request has timed out. Milliseconds. */
const LOOK_MS = 1_000;

export class Pipeline {
  readonly #master: string;
  readonly #socket: Socket;
  /** Oldest first: responses arrive in request order. */
  readonly #waiting: Waiting[] = [];
  #texts: string[] = [];
  #rest: Buffer = Buffer.alloc(0);
  #look: NodeJS.Timeout | undefined;

  /** @param trust null for plain HTTP */
  constructor(master: string, trust: Trust | null) {
    this.#master = master;
    const address = readAddress(master, DEFAULT_PORTS.api);
    const to = address.ok ? address.value : { host: master, port: DEFAULT_PORTS.api };
    this.#socket = trust === null ? connect({ ...to, noDelay: true }) : tls().connect({ ...to, ...trust });
    this.#socket.on("data", (bytes: Buffer) => this.#take(bytes));
    this.#socket.on("error", (error) => this.#end(error.message));
    this.#socket.on("close", () => this.#end("the connection was closed"));
  }

  isOpenTo(master: string): boolean {
    return this.#master === master && !this.#socket.destroyed;
  }

  send(request: TransportRequest): Promise<TransportAnswer> {
    const { method, path, headers, body = "" } = request;
    return new Promise((resolve, reject) => {
      this.#waiting.push({
        sentAt: performance.now(),
        timeoutMs: requestTimeoutMs(request),
        resolve,
        reject,
      });
      this.#look ??= setTimeout(() => this.#lookAtOldest(), LOOK_MS);
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      const head = `${method} ${path} HTTP/1.1\r\nHost: ${this.#master}\r\n${lines.join("")}`;
      this.#texts.push(`${head}Content-Length: ${Buffer.byteLength(body)}${HEAD_END}${body}`);
      if (this.#texts.length === 1) setImmediate(() => this.#flush());
    });
  }

  close(): void {
    this.#end("the connection was closed");
  }

  #flush(): void {
    const text = this.#texts.join("");
    this.#texts = [];
    if (!this.#socket.destroyed) this.#socket.write(text);
  }

  #lookAtOldest(): void {
    this.#look = undefined;
    const [oldest] = this.#waiting;
    if (oldest === undefined) return;
    if (performance.now() - oldest.sentAt > oldest.timeoutMs) this.#end("the request timed out");
    else this.#look = setTimeout(() => this.#lookAtOldest(), LOOK_MS);
  }

  #end(reason: string): void {
    clearTimeout(this.#look);
    this.#socket.destroy();
    const error = new FrameworkError("connection-lost", `${this.#master}: ${reason}`);
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }

  #take(bytes: Buffer): void {
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    while (this.#rest.length > 0 && !this.#socket.destroyed) {
      const answer = readAnswer(this.#rest);
      if (answer === "more") {
        if (this.#rest.length > ANSWER_BYTES_MAX) this.#end("the response is too large");
        return;
      }
      if (answer === "unknown") {
        this.#end("the response has no Content-Length");
        return;
      }
      this.#rest = this.#rest.subarray(answer.length);
      if (answer.status >= 200) this.#waiting.shift()?.resolve(answerOf(answer));
    }
  }
}

/** Loaded lazily, because most clusters use plain HTTP. */
function tls(): typeof Tls {
  return createRequire(import.meta.url)("node:tls") as typeof Tls;
}

interface Answer {
  readonly status: number;
  readonly head: string;
  readonly body: Buffer;
  /** Head and body together. Bytes. */
  readonly length: number;
}

/** Supports only responses with a Content-Length, which masters always send. */
function readAnswer(bytes: Buffer): Answer | "more" | "unknown" {
  const headEnd = bytes.indexOf(HEAD_END);
  if (headEnd < 0) return "more";
  const head = bytes.toString("latin1", 0, headEnd);
  const status = Number(STATUS_LINE.exec(head)?.[1] ?? 0);
  const size = headerIn(head, "content-length") ?? (status < 200 || status === 204 ? "0" : undefined);
  if (status === 0 || size === undefined) return "unknown";
  const from = headEnd + HEAD_END.length;
  const length = from + Number(size);
  return bytes.length < length ? "more" : { status, head, body: bytes.subarray(from, length), length };
}

function headerIn(head: string, name: string): string | undefined {
  const line = head.split("\r\n").find((each) => each.toLowerCase().startsWith(`${name}:`));
  return line?.slice(name.length + 1).trim();
}

function answerOf({ status, head, body }: Answer): TransportAnswer {
  return {
    status,
    header: (name) => headerIn(head, name),
    read(reader) {
      if (body.length > 0) reader.onBytes(body);
      reader.onEnd(undefined);
    },
    close: () => undefined,
  };
}
