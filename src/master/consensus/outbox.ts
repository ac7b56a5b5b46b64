// An ordered queue from the Raft thread to the main thread, with backpressure. If entries commit faster than they are
// applied, as when a follower catches up, later messages wait here. Entries are not copied until they are sent.
import { pushAll } from "../../kernel/lists.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import type { Entry } from "../../raft/index.ts";
import { ENTRIES_HELD_BYTES_MAX, ENTRIES_IN_TRANSIT_BYTES_MAX, ENTRIES_INTERVAL_MS } from "../limits.ts";
import type { Channel } from "./channel.ts";
import { bundleEntries } from "./entry-bundle.ts";
import { type ToDecider, type ToMember, transitBytes } from "./messages.ts";

type Item =
  | { readonly entries: readonly Entry[] }
  | { readonly message: ToDecider; readonly transfer: readonly ArrayBuffer[] };

export class Outbox {
  readonly #channel: Channel<ToDecider, ToMember>;
  #queue: Item[] = [];
  #inflightBytes = 0;
  readonly #clock: Clock;
  /** Entries that wait for the end of the interval. They precede the next message. */
  #held: Entry[] = [];
  #heldBytes = 0;
  #releasedAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(channel: Channel<ToDecider, ToMember>, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
  }

  post(message: ToDecider, transfer: readonly ArrayBuffer[] = []): void {
    this.#release();
    if (this.#queue.length > 0) this.#queue.push({ message, transfer });
    else this.#channel.post(message, transfer);
  }

  /** Small entries in quick succession are sent together, so that a follower's main thread wakes less often. */
  postEntries(entries: readonly Entry[]): void {
    // A bundle holds consecutive entries, and a leader omits its own.
    if (this.#held.at(-1)?.index !== (entries[0]?.index ?? 0) - 1) this.#release();
    pushAll(this.#held, entries);
    this.#heldBytes += transitBytes(entries);
    const waitMs = this.#releasedAt + ENTRIES_INTERVAL_MS - this.#clock.monotonicMs();
    if (waitMs <= 0 || this.#heldBytes >= ENTRIES_HELD_BYTES_MAX) this.#release();
    else this.#timer ??= this.#clock.after(waitMs, () => this.#release());
  }

  /** Call when the main thread has applied this many bytes of entries. */
  acknowledge(bytes: number): void {
    this.#inflightBytes -= bytes;
    while (this.#queue.length > 0 && !this.#isFull()) {
      const next = this.#queue.shift();
      if (next === undefined) return;
      if ("entries" in next) this.#send(next.entries);
      else this.#channel.post(next.message, next.transfer);
    }
  }

  #release(): void {
    const entries = this.#held;
    if (entries.length === 0) return;
    this.#timer?.cancel();
    this.#timer = null;
    this.#held = [];
    this.#heldBytes = 0;
    this.#releasedAt = this.#clock.monotonicMs();
    if (this.#queue.length > 0 || this.#isFull()) this.#queue.push({ entries });
    else this.#send(entries);
  }

  #isFull(): boolean {
    return this.#inflightBytes >= ENTRIES_IN_TRANSIT_BYTES_MAX;
  }

  #send(entries: readonly Entry[]): void {
    this.#inflightBytes += transitBytes(entries);
    const bundle = bundleEntries(entries);
    this.#channel.post({ kind: "entries", entries: bundle }, [bundle.bytes.buffer]);
  }
}
