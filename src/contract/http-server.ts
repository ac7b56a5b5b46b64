// The HTTP server under every port, with the limits that all of them share. Clients of Mesos keep connections for their next
// call, and take the end of one for the end of the other side; so a connection on which nothing is under way stays, whether
// it has served a request yet or not. Only a request that has begun to arrive has to be there in time.
import type { ServerOptions } from "node:http";
import { Socket } from "node:net";
import {
  REQUEST_HEAD_BYTES_MAX,
  REQUEST_HEAD_TIMEOUT_MS,
  REQUEST_TIMEOUT_MS,
  SILENT_PEER_PROBE_MS,
} from "./limits.ts";
import { IncomingMessage, Server, ServerResponse, STATUS_CODES } from "./node-http.ts";

const HTTPS_ONLY =
  "this port speaks HTTPS only: call it by https://, or if you use Tepui's own programs set TEPUI_CA to the file of its authority\n";

export interface HttpServerOptions extends Pick<ServerOptions, "shouldUpgradeCallback"> {
  readonly connections: ConnectionLimit;
  /** Replaces both request timeouts, for tests. Milliseconds. */
  readonly timeoutMs?: number;
  /** Whether the request under way on a connection may take as long as it likes; none may if left out. */
  readonly lasts?: (socket: Socket) => boolean;
  /** Plain HTTP if left out. */
  readonly tls?: TlsPort | undefined;
}

/** Further connections get a 503 that names the limit. */
interface ConnectionLimit {
  readonly name: string;
  readonly max: number;
}

/** How often requests are checked for timeouts; with Node's default a 408 would be up to 30 s late. Milliseconds. */
const TIMEOUT_CHECK_MS = 1_000;
/** Connections beyond the bound that are being told so; still further ones are closed without a word. */
const REFUSED_AT_ONCE_MAX = 1_000;
/** What a refused client still sends is read for so long, or it would not see the answer. Milliseconds. */
const REFUSED_MS = 1_000;
/** On a TLS port a refused connection has so long for its handshake, which must precede the 503. Milliseconds. */
const REFUSED_HANDSHAKE_MS = 10_000;

export interface TlsDoor {
  /** For each connection that comes. */
  accept(socket: Socket): void;
  /** Breaks them all, also those on which nothing has begun. */
  close(): void;
}

/** One port for TLS and plain HTTP: the first byte tells them apart. */
export interface TlsPort {
  /** @param serve gets each connection, decrypted if it was encrypted */
  open(serve: (socket: Socket) => void): TlsDoor;
  /** Whether a request that came unencrypted is served all the same. */
  allowsPlain(request: IncomingMessage): boolean;
}

export function newHttpServer(
  { connections, lasts = () => false, tls, timeoutMs, ...options }: HttpServerOptions,
  handle: (request: IncomingMessage, response: ServerResponse) => void,
): Server {
  const server = new PatientServer(
    {
      ...options,
      maxHeaderSize: REQUEST_HEAD_BYTES_MAX,
      headersTimeout: timeoutMs ?? REQUEST_HEAD_TIMEOUT_MS,
      requestTimeout: timeoutMs ?? REQUEST_TIMEOUT_MS,
      connectionsCheckingInterval: Math.min(TIMEOUT_CHECK_MS, (timeoutMs ?? REQUEST_TIMEOUT_MS) / 5),
      noDelay: true,
      // Node's 0 is no limit.
      keepAliveTimeout: 0,
      // Peers that vanished without a word are found by TCP, not by their silence.
      keepAlive: true,
      keepAliveInitialDelay: SILENT_PEER_PROBE_MS,
    },
    handle,
  );
  server.maxConnections = connections.max + REFUSED_AT_ONCE_MAX;
  server.lasts = lasts;
  server.limit = connections;
  if (tls !== undefined) server.secure(tls);
  return server;
}

/**
 * Node counts the time of a connection's first request from the connection's beginning. When it asks what to do about such a
 * late one, and not a byte has come, the answer is that this was seen to: the connection stays, and its first request is
 * timed from its first byte like every other. All else takes Node's way.
 */
class PatientServer extends Server {
  lasts: (socket: Socket) => boolean = () => false;
  limit: ConnectionLimit = { name: "", max: Number.POSITIVE_INFINITY };
  readonly #refused = new WeakSet<Socket>();
  #open = 0;
  #tls: { readonly port: TlsPort; readonly door: TlsDoor; readonly overflow: TlsDoor } | null = null;

  secure(port: TlsPort): void {
    const door = port.open((socket) => void super.emit("connection", socket));
    this.#tls = { port, door, overflow: port.open((socket) => this.#refuseOverflow(socket)) };
  }

  override closeAllConnections(): void {
    this.#tls?.door.close();
    this.#tls?.overflow.close();
    super.closeAllConnections();
  }

  override emit(event: string | symbol, ...details: unknown[]): boolean {
    if (event === "clientError") {
      if (!this.#mayGoOn(details)) this.#refuse(details);
      return true;
    }
    if (event === "connection" && details[0] instanceof Socket && !this.#hasRoomFor(details[0])) return true;
    if (this.#tls !== null && this.#isTakenBy(this.#tls, event, details)) return true;
    return super.emit(event as string, ...details);
  }

  #isTakenBy(
    { port, door }: { readonly port: TlsPort; readonly door: TlsDoor },
    event: string | symbol,
    [first, second]: readonly unknown[],
  ): boolean {
    if (event === "connection" && first instanceof Socket) door.accept(first);
    else if (first instanceof IncomingMessage && isRefused(port, first)) refusePlain(second);
    else return false;
    return true;
  }

  #hasRoomFor(socket: Socket): boolean {
    if (this.#open < this.limit.max) {
      this.#open += 1;
      socket.once("close", () => {
        this.#open -= 1;
      });
      return true;
    }
    if (this.#tls === null) this.#refuseOverflow(socket);
    else {
      destroyAfter(socket, REFUSED_HANDSHAKE_MS);
      this.#tls.overflow.accept(socket);
    }
    return false;
  }

  #refuseOverflow(socket: Socket): void {
    endWith(socket, 503, `There are ${this.limit.max} connections already (${this.limit.name})`);
  }

  #refuse([error, socket]: readonly unknown[]): void {
    // Whatever else comes of a refused request is no request either.
    if (!(socket instanceof Socket) || this.#refused.has(socket)) return;
    this.#refused.add(socket);
    const code = error instanceof Error && "code" in error ? error.code : undefined;
    if (!socket.writable || isBeingAnswered(socket)) socket.destroy();
    else if (code === "HPE_HEADER_OVERFLOW")
      endWith(
        socket,
        431,
        `Request line and headers exceed ${REQUEST_HEAD_BYTES_MAX} bytes (REQUEST_HEAD_BYTES_MAX)`,
      );
    else if (code === "ERR_HTTP_REQUEST_TIMEOUT") endWith(socket, 408, this.#lateText());
    else endWith(socket, 400, "This is no HTTP request");
  }

  #lateText(): string {
    const [head, whole] = [this.headersTimeout / 1_000, this.requestTimeout / 1_000];
    return `The request did not arrive in time: its headers have ${head} s (REQUEST_HEAD_TIMEOUT_MS), all of it ${whole} s (REQUEST_TIMEOUT_MS)`;
  }

  #mayGoOn([error, socket]: readonly unknown[]): boolean {
    const late = error instanceof Error && "code" in error && error.code === "ERR_HTTP_REQUEST_TIMEOUT";
    return late && socket instanceof Socket && (socket.bytesRead === 0 || this.lasts(socket));
  }
}

/** Another answer would come in the middle of the one that is under way. */
function isBeingAnswered(socket: Socket): boolean {
  const answer = "_httpMessage" in socket ? socket._httpMessage : null;
  return answer instanceof ServerResponse && answer.headersSent;
}

function endWith(socket: Socket, status: number, text: string): void {
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    "Connection: close",
    "Content-Type: text/plain; charset=utf-8",
    `Content-Length: ${Buffer.byteLength(text)}`,
  ];
  socket.on("error", () => socket.destroy());
  socket.resume().end(`${head.join("\r\n")}\r\n\r\n${text}`);
  destroyAfter(socket, REFUSED_MS);
}

function destroyAfter(socket: Socket, delayMs: number): void {
  const end = setTimeout(() => socket.destroy(), delayMs);
  socket.once("close", () => clearTimeout(end));
}

function isRefused(tls: TlsPort, request: IncomingMessage): boolean {
  const isEncrypted = "encrypted" in request.socket && request.socket.encrypted === true;
  return !isEncrypted && !tls.allowsPlain(request);
}

/** @param answer the response, or of a connection that is to be upgraded the socket */
function refusePlain(answer: unknown): void {
  if (answer instanceof ServerResponse) {
    answer
      .writeHead(400, { "Content-Type": "text/plain; charset=utf-8", Connection: "close" })
      .end(HTTPS_ONLY);
  } else if (answer instanceof Socket) {
    answer.end(
      `HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: ${HTTPS_ONLY.length}\r\n\r\n${HTTPS_ONLY}`,
    );
  }
}
