// Ends the streams and sessions of clients whose rights have ended, or can no longer be confirmed.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { REVOCATION_CHECK_MS, STREAM_UNCONFIRMED_MS_MAX } from "../contract/auth/limits.ts";

/** Time is counted in rounds, so that a pause of this process does not end every stream before it is checked. */
const UNCONFIRMED_ROUNDS_MAX = STREAM_UNCONFIRMED_MS_MAX / REVOCATION_CHECK_MS;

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
  readonly #bySocket = new Map<Socket, Watched[]>();
  #round = 0;

  constructor(clock: Timers) {
    this.#clock = clock;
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
        for (const each of open) check(socket, each, this.#round).catch(() => undefined);
      }
      if (this.#bySocket.size > 0) this.#checkLater();
    });
  }
}

function isOpen({ response }: Watched): boolean {
  return response?.writableEnded !== true;
}

async function check(socket: Socket, watched: Watched, round: number): Promise<void> {
  const mustEnd = round - watched.confirmedRound >= UNCONFIRMED_ROUNDS_MAX || (await watched.isRevoked());
  if (!mustEnd) watched.confirmedRound = Math.max(round, watched.confirmedRound);
  else if (isOpen(watched)) socket.destroy();
}
