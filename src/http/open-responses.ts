// Ends the streams and sessions of clients that have lost their rights.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** With the ten seconds for which verdicts are cached, a session ends within 20 s. */
export const REVOCATION_CHECK_MS = 4_000;

interface Timers {
  after(delayMs: number, action: () => void): unknown;
}

interface Watched {
  readonly response: ServerResponse;
  /** If it rejects, the response stays open: sessions outlive the masters. */
  isRevoked(): boolean | Promise<boolean>;
}

/** Every request passes through, and nearly all end at once, so a request costs no timer and no listener. */
export class OpenResponses {
  readonly #clock: Timers;
  readonly #bySocket = new Map<Socket, Watched[]>();

  constructor(clock: Timers) {
    this.#clock = clock;
  }

  watch(response: ServerResponse, isRevoked: Watched["isRevoked"]): void {
    if (this.#bySocket.size === 0) this.#checkLater();
    const { socket } = response.req;
    // A pipelined request must not hide the stream before it.
    const open = this.#bySocket.get(socket)?.filter(isOpen) ?? [];
    open.push({ response, isRevoked });
    this.#bySocket.set(socket, open);
  }

  #checkLater(): void {
    this.#clock.after(REVOCATION_CHECK_MS, () => {
      for (const [socket, all] of this.#bySocket) {
        const open = socket.destroyed ? [] : all.filter(isOpen);
        if (open.length === 0) this.#bySocket.delete(socket);
        for (const each of open) check(socket, each).catch(() => undefined);
      }
      if (this.#bySocket.size > 0) this.#checkLater();
    });
  }
}

function isOpen({ response }: Watched): boolean {
  return !response.writableEnded;
}

async function check(socket: Socket, watched: Watched): Promise<void> {
  if ((await watched.isRevoked()) && isOpen(watched)) socket.destroy();
}
