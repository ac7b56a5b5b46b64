// Ends the streams and sessions of clients whose rights have ended, or can no longer be confirmed.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { REVOCATION_CHECK_MS, STREAM_UNCONFIRMED_MS_MAX } from "../contract/auth/limits.ts";
import type { Logger } from "../kernel/ports.ts";

/** Time is counted in rounds, so that a pause of this process does not end every stream before it is checked. */
const UNCONFIRMED_ROUNDS_MAX = STREAM_UNCONFIRMED_MS_MAX / REVOCATION_CHECK_MS;
const FLUSH_MS_MAX = 100;

const UNCONFIRMED_EVENT = Symbol("access unconfirmed");
const UNCONFIRMED_REASON = `The server ended the response, because no master with a quorum has confirmed your access for ${STREAM_UNCONFIRMED_MS_MAX / 1_000} s`;
const UNCONFIRMED_BODY = `${UNCONFIRMED_REASON}. The request may or may not take effect`;
const UNCONFIRMED_RESPONSE = [
  "HTTP/1.1 503 Service Unavailable",
  "Connection: close",
  "Content-Type: text/plain; charset=utf-8",
  `Content-Length: ${Buffer.byteLength(UNCONFIRMED_BODY)}`,
  "",
  UNCONFIRMED_BODY,
].join("\r\n");

interface Timers {
  after(delayMs: number, action: () => void): unknown;
}

/** Rejects if no current master can tell. */
type RevocationCheck = () => boolean | Promise<boolean>;

interface Watched {
  /** Undefined for a whole connection. */
  readonly response: ServerResponse | undefined;
  readonly isRevoked: RevocationCheck;
  confirmedRound: number;
}

/** Every request passes through, and nearly all end at once, so a request costs no timer and no listener. */
export class OpenResponses {
  readonly #clock: Timers;
  readonly #logger: Logger;
  readonly #bySocket = new Map<Socket, Watched[]>();
  readonly #flushing = new WeakSet<Socket>();
  #round = 0;

  constructor(clock: Timers, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** @param outlivesMasters only a confirmed revocation ends the response */
  watch(response: ServerResponse, isRevoked: RevocationCheck, outlivesMasters = false): void {
    const confirmedRound = outlivesMasters ? Number.POSITIVE_INFINITY : this.#round;
    this.#add(response.req.socket, { response, isRevoked, confirmedRound });
  }

  watchConnection(socket: Socket, isRevoked: RevocationCheck): void {
    this.#add(socket, { response: undefined, isRevoked, confirmedRound: this.#round });
  }

  #add(socket: Socket, watched: Watched): void {
    if (this.#bySocket.size === 0) this.#checkLater();
    // A pipelined request must not hide the stream before it.
    const open = this.#bySocket.get(socket)?.filter(isOpen) ?? [];
    open.push(watched);
    this.#bySocket.set(socket, open);
  }

  #checkLater(): void {
    this.#clock.after(REVOCATION_CHECK_MS, () => {
      this.#round++;
      for (const [socket, all] of this.#bySocket) {
        const open = socket.destroyed ? [] : all.filter(isOpen);
        if (open.length === 0) this.#bySocket.delete(socket);
        for (const each of open) this.#check(socket, each, this.#round).catch(() => undefined);
      }
      if (this.#bySocket.size > 0) this.#checkLater();
    });
  }

  async #check(socket: Socket, watched: Watched, round: number): Promise<void> {
    if (round - watched.confirmedRound >= UNCONFIRMED_ROUNDS_MAX) this.#end(socket, watched, "unconfirmed");
    else if (await watched.isRevoked()) this.#end(socket, watched, "revoked");
    else watched.confirmedRound = Math.max(round, watched.confirmedRound);
  }

  /** Does not wait for the client to read the reason, because the client could then keep its session. */
  #end(socket: Socket, watched: Watched, cause: "unconfirmed" | "revoked"): void {
    if (socket.destroyed || this.#flushing.has(socket) || !isOpen(watched)) return;
    const { response } = watched;
    // A query string may contain a credential.
    const fields = { client: socket.remoteAddress, path: response?.req.url?.split("?", 1)[0] };
    try {
      if (cause === "revoked") this.#logger.info("closing a connection: access was revoked", fields);
      else {
        this.#logger.warn("closing a connection: no master confirms its access", fields);
        if (response !== undefined) sendReason(socket, response);
      }
    } finally {
      if (cause === "revoked" || socket.writableLength === 0) socket.destroy();
      else this.#flushAndDestroy(socket);
    }
  }

  /** TLS completes each write in a later turn of the event loop, so the reason may be queued behind another write. */
  #flushAndDestroy(socket: Socket): void {
    this.#flushing.add(socket);
    // The handler's further writes fail.
    socket.on("error", () => undefined).destroySoon();
    this.#clock.after(FLUSH_MS_MAX, () => socket.destroy());
  }
}

function isOpen({ response }: Watched): boolean {
  return response?.writableEnded !== true;
}

/**
 * The stream is cut off afterwards, so that it does not look complete.
 * @param write synchronously writes the reason in the stream's protocol
 */
export function onAccessUnconfirmed(response: ServerResponse, write: (reason: string) => void): void {
  response.once(UNCONFIRMED_EVENT, write);
}

/** The handler still owns the response, so the 503 bypasses it. The handler then sees a client that has disconnected. */
function sendReason(socket: Socket, response: ServerResponse): void {
  if (!socket.writable) return;
  // The response of a hijacked connection has no socket.
  if (response.socket === socket && !response.headersSent) socket.write(UNCONFIRMED_RESPONSE);
  else response.emit(UNCONFIRMED_EVENT, UNCONFIRMED_REASON);
  // Node holds a response's writes until the next tick.
  if (response.writableCorked > 0) response.uncork();
  socket.uncork();
}
