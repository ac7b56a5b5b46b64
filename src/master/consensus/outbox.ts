// An ordered queue from the Raft thread to the main thread, with backpressure. If entries commit faster than they are
// applied, as when a follower catches up, later messages wait here. Entries are not copied until they are sent.
import type { Entry } from "../../raft/index.ts";
import { ENTRIES_IN_TRANSIT_BYTES_MAX } from "../limits.ts";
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

  constructor(channel: Channel<ToDecider, ToMember>) {
    this.#channel = channel;
  }

  post(message: ToDecider, transfer: readonly ArrayBuffer[] = []): void {
    if (this.#queue.length > 0) this.#queue.push({ message, transfer });
    else this.#channel.post(message, transfer);
  }

  postEntries(entries: readonly Entry[]): void {
    if (this.#queue.length > 0 || this.#isFull()) this.#queue.push({ entries });
    else this.#send(entries);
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

  #isFull(): boolean {
    return this.#inflightBytes >= ENTRIES_IN_TRANSIT_BYTES_MAX;
  }

  #send(entries: readonly Entry[]): void {
    this.#inflightBytes += transitBytes(entries);
    const bundle = bundleEntries(entries);
    this.#channel.post({ kind: "entries", entries: bundle }, [bundle.bytes.buffer]);
  }
}
