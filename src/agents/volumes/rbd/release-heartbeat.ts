// A holder may need minutes to write its cached data. It sends heartbeats through the image's metadata, so the next agent
// waits only for a holder that reaches Ceph and is really releasing the volume. A late heartbeat merely extends a wait.

import type { Clock } from "../../../kernel/ports.ts";
import type { ImageDescription } from "./block-storage.ts";
import { RBD_FLUSH_MS_MAX, RBD_HEARTBEAT_MS } from "./limits.ts";

/** Followed by the client's address. The value is a time. */
const RELEASING_KEY_PREFIX = "tepui.releasing.";

/** @returns a function that stops the heartbeats, and removes their key if the volume is released */
export function startHeartbeats(
  clock: Clock,
  address: string,
  setMetadata: (key: string, value: string | null) => Promise<void>,
): (isReleased: boolean) => void {
  const set = (value: string | null) =>
    void setMetadata(RELEASING_KEY_PREFIX + address, value).catch(() => undefined);
  let hasSent = false;
  const send = () => {
    timer = clock.after(RBD_HEARTBEAT_MS, send);
    hasSent = true;
    set(`${clock.wallMs()}`);
  };
  let timer = clock.after(RBD_HEARTBEAT_MS, send);
  return (isReleased) => {
    timer.cancel();
    if (isReleased && hasSent) set(null);
  };
}

/** The next agent's wait, in one epoch. */
export class ReleaseWait {
  readonly epoch: number;
  isOver = false;
  readonly #clock: Clock;
  /** Undefined after an outage of Ceph, in which the holder could neither write nor send heartbeats. */
  #sinceMs: number | undefined;
  #heartbeat: string | undefined;

  constructor(clock: Clock, epoch: number) {
    this.epoch = epoch;
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  /** Ends the wait unless the holder has sent a heartbeat since the last check. */
  async check(holder: string | null, described: Promise<ImageDescription | null>): Promise<void> {
    const sinceMs = this.#sinceMs;
    this.#sinceMs = undefined;
    const heartbeat = (await described)?.metadata[RELEASING_KEY_PREFIX + holder];
    const nowMs = this.#clock.monotonicMs();
    const isAlive = heartbeat !== undefined && heartbeat !== this.#heartbeat;
    this.isOver = sinceMs !== undefined && (!isAlive || nowMs - sinceMs >= RBD_FLUSH_MS_MAX);
    this.#sinceMs = sinceMs ?? nowMs;
    this.#heartbeat = heartbeat;
  }
}
