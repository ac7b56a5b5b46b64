// An ordered queue from the Raft thread to the main thread, with backpressure. If entries commit faster than they are
// applied, as when a follower catches up, later messages wait here. Entries are not copied until they are sent.
import type { Entry } from "../../raft/index.ts";
import { ENTRIES_ON_THE_WAY_BYTES } from "../limits.ts";
import type { Channel } from "./channel.ts";
import { bundled } from "./entry-bundle.ts";
import { placeBytes, type ToDecider, type ToMember } from "./messages.ts";

type Item =
  | { readonly entries: readonly Entry[] }
  | { readonly message: ToDecider; readonly moved: readonly ArrayBuffer[] };

export class Outbox {
  readonly #channel: Channel<ToDecider, ToMember>;
  #waiting: Item[] = [];
  #bytesOnTheWay = 0;

  constructor(channel: Channel<ToDecider, ToMember>) {
    this.#channel = channel;
  }

  post(message: ToDecider, moved: readonly ArrayBuffer[] = []): void {
    if (this.#waiting.length > 0) this.#waiting.push({ message, moved });
    else this.#channel.post(message, moved);
  }

  postEntries(entries: readonly Entry[]): void {
    if (this.#waiting.length > 0 || this.#isFull()) this.#waiting.push({ entries });
    else this.#send(entries);
  }

  /** Call when the main thread has applied this many bytes of entries. */
  taken(bytes: number): void {
    this.#bytesOnTheWay -= bytes;
    while (this.#waiting.length > 0 && !this.#isFull()) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if ("entries" in next) this.#send(next.entries);
      else this.#channel.post(next.message, next.moved);
    }
  }

  #isFull(): boolean {
    return this.#bytesOnTheWay >= ENTRIES_ON_THE_WAY_BYTES;
  }

  #send(entries: readonly Entry[]): void {
    this.#bytesOnTheWay += placeBytes(entries);
    const bundle = bundled(entries);
    this.#channel.post({ kind: "entries", entries: bundle }, [bundle.bytes.buffer]);
  }
}
