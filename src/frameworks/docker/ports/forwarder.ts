// The published ports of one services process. A standby follows the store, and the leader its own changes, which are
// ahead of the store. The listeners outlive a leadership term.

import type { Binder } from "../../../http/binder.ts";
import { delay } from "../../../kernel/concurrency/timers.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";
import { tryDecode } from "../../runtime/records/codec.ts";
import type { KeyStore, PlatformClock, StoreWatchEvent } from "../../sdk/index.ts";
import type { PublishedPort } from "../model.ts";
import { Backends } from "./backends.ts";
import type { Dial } from "./dialer.ts";
import { LISTEN_RETRY_MS } from "./limits.ts";
import { listen, type StopListening } from "./listeners.ts";
import {
  addressOf,
  type HostPort,
  namespaceOfRecord,
  PORT_RECORD,
  PORTS_TABLE,
  type PortRecord,
} from "./model.ts";

export interface ForwarderOptions {
  readonly dial: Dial;
  readonly clock: PlatformClock;
  readonly logger: Logger;
  readonly binder?: Binder;
  /** Called when all ports have been replaced, and each is open or has failed. */
  readonly onListening?: () => void;
}

interface Listener {
  readonly port: HostPort;
  readonly backends: Backends;
  /** The key of the record that has the port. */
  owner?: string;
  listening: Promise<StopListening>;
}

export class PortForwarder {
  readonly #options: ForwarderOptions;
  readonly #listeners = new Map<string, Listener>();
  /** The records in effect, by their key in the store. */
  readonly #records = new Map<string, PortRecord>();
  readonly #stored = new Map<string, PortRecord>();
  /** Resolves when the listeners that were closed have freed their ports. */
  #closing: Promise<unknown> = Promise.resolve();
  #term: AbortSignal | undefined;

  constructor(options: ForwarderOptions) {
    this.#options = options;
  }

  /** Follows the store until the signal is aborted, and then closes all listeners. */
  async follow(store: KeyStore, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    signal.addEventListener("abort", () => {
      this.#stored.clear();
      this.#replaceAll(this.#stored);
    });
    while (!signal.aborted) {
      try {
        for await (const event of store.watch(`${PORTS_TABLE}/`, undefined, signal)) this.#apply(event);
      } catch (error) {
        logger.warn("docker.ports-not-read", { error: errorMessage(error) });
      }
      if (!signal.aborted) await delay(clock, LISTEN_RETRY_MS);
    }
  }

  /** Until the term ends, only `set` changes the ports. */
  lead(records: ReadonlyMap<string, PortRecord>, term: AbortSignal): void {
    this.#term = term;
    this.#replaceAll(records);
    term.addEventListener("abort", () => this.#term === term && this.#replaceAll(this.#stored));
  }

  /** Listens on a port for a record that is about to be set. Follow it with `set` or `unclaim`. */
  async claim(port: PublishedPort): Promise<void> {
    await (this.#listeners.get(keyOf(port)) ?? this.#open(port)).listening;
  }

  /** Closes the port unless a record has it. */
  unclaim(port: HostPort): void {
    this.#close(port, undefined);
  }

  /** For the claims of a services process that has died. */
  unclaimAll(): void {
    for (const { port } of this.#listeners.values()) this.unclaim(port);
  }

  /** A port that is in use on this host is retried in the background. */
  set(owner: string, record: PortRecord | undefined): void {
    const kept = new Set(record?.ports.map(keyOf));
    for (const port of this.#records.get(owner)?.ports ?? [])
      if (!kept.has(keyOf(port))) this.#close(port, owner);
    if (record === undefined) {
      this.#records.delete(owner);
      return;
    }
    this.#records.set(owner, record);
    for (const port of record.ports) {
      const listener = this.#listeners.get(keyOf(port)) ?? this.#open(port);
      if (listener.owner === undefined) this.#retry(listener, true);
      listener.owner = owner;
      listener.backends.namespace = namespaceOfRecord(owner);
      listener.backends.set(port, record.backends);
    }
  }

  #open(port: PublishedPort): Listener {
    const backends = new Backends(port, this.#options.dial, this.#options.clock);
    const listening = this.#closing.then(() => listen(port, backends, this.#options.binder));
    const listener = { port, backends, listening };
    this.#listeners.set(keyOf(port), listener);
    return listener;
  }

  #retry(listener: Listener, isFirst: boolean): void {
    const { clock, logger } = this.#options;
    const { port, backends } = listener;
    listener.listening.catch((error: unknown) => {
      if (isFirst) logger.warn("docker.port-not-opened", { port: keyOf(port), error: errorMessage(error) });
      clock.after(LISTEN_RETRY_MS, () => {
        if (this.#listeners.get(keyOf(port)) !== listener) return;
        listener.listening = listen(port, backends, this.#options.binder);
        this.#retry(listener, false);
      });
    });
  }

  #close(port: HostPort, owner: string | undefined): void {
    const listener = this.#listeners.get(keyOf(port));
    if (listener === undefined || listener.owner !== owner) return;
    this.#listeners.delete(keyOf(port));
    const closed = listener.listening.then((stop) => stop()).catch(() => undefined);
    this.#closing = this.#closing.then(() => closed);
  }

  #replaceAll(records: ReadonlyMap<string, PortRecord>): void {
    for (const owner of this.#records.keys()) if (!records.has(owner)) this.set(owner, undefined);
    for (const [owner, record] of records) this.set(owner, record);
    const opening = [...this.#listeners.values()].map(({ listening }) => listening);
    void Promise.allSettled(opening).then(this.#options.onListening);
  }

  #apply(event: StoreWatchEvent): void {
    const [put, deleted] = event.kind === "listing" ? [event.entries, []] : [event.put, event.deleted];
    if (event.kind === "listing") this.#stored.clear();
    for (const key of deleted) this.#stored.delete(key);
    for (const { key, value } of put) {
      // The leader reports an unreadable record. Its ports stay as they are.
      const record = tryDecode(PORT_RECORD, value) ?? this.#records.get(key);
      if (record !== undefined) this.#stored.set(key, record);
    }
    if (this.#term?.aborted === false) return;
    if (event.kind === "listing") this.#replaceAll(this.#stored);
    else for (const key of [...deleted, ...put.map((each) => each.key)]) this.set(key, this.#stored.get(key));
  }
}

function keyOf({ protocol, hostIp, hostPort }: HostPort): string {
  return `${hostIp === "" ? `*:${hostPort}` : addressOf({ protocol, hostIp, hostPort })}/${protocol}`;
}
