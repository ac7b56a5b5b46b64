// Store watches. Each watcher gets every committed change once and in order, as JSON lines. Changes that occur while
// the initial listing is built are buffered and sent after it.
import type { ServerResponse } from "node:http";
import type { Chunks } from "../../contract/codec/composer.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { RecentChange } from "../../state/stores.ts";
import type { BaseContext } from "../base-context.ts";
import type { Backlog } from "../http/backlog.ts";
import { EventStream } from "../http/event-stream.ts";
import { HEARTBEAT_INTERVAL_MS, STORE_WATCHERS_MAX } from "../limits.ts";
import { entryJson, type StoreReader } from "./views.ts";

type WatchersContext = BaseContext & { readonly backlog: Backlog };

interface WatchClient {
  readonly address: string;
  /** Null if the client reports none. */
  readonly version: string | null;
}

export interface Watcher {
  readonly client: WatchClient;
  readonly storeId: string;
  readonly reader: StoreReader;
  readonly stream: EventStream;
  /** Changes buffered until the initial listing is sent; null afterwards. */
  buffered: RecentChange[] | null;
  /** All changes up to this revision have been sent. */
  sentRevision: number;
  heartbeat: Timer | null;
}

export class StoreWatchers {
  readonly #context: WatchersContext;
  readonly #byStore = new Map<string, Set<Watcher>>();
  #count = 0;

  constructor(context: WatchersContext) {
    this.#context = context;
  }

  /** Starts buffering changes for a new watcher. Returns null if there are too many watchers. */
  add(
    storeId: string,
    reader: StoreReader,
    response: ServerResponse,
    version: string | null,
  ): Watcher | null {
    if (this.#count >= STORE_WATCHERS_MAX) return null;
    const { backlog, limits, logger } = this.#context;
    const watcher: Watcher = {
      client: { address: response.socket?.remoteAddress?.replace(/^::ffff:/, "") ?? "", version },
      storeId,
      reader,
      stream: new EventStream({
        response,
        backlog,
        description: "store watch",
        unsentBytesMax: limits.streamUnsentBytesMax,
        onClosed: (reason) => {
          logger.debug("store watch closed", { storeId, reason });
          this.remove(watcher);
        },
      }),
      buffered: [],
      sentRevision: 0,
      heartbeat: null,
    };
    const watchers = this.#byStore.get(storeId) ?? new Set<Watcher>();
    this.#byStore.set(storeId, watchers.add(watcher));
    this.#count += 1;
    return watcher;
  }

  /** @param first lines that cover everything up to `revision` */
  start(watcher: Watcher, first: Chunks, revision: number): void {
    const { buffered, stream } = watcher;
    if (buffered === null || stream.isClosed) return;
    watcher.buffered = null;
    watcher.sentRevision = revision;
    stream.open(["Content-Type", "application/x-ndjson"], this.#context.date(), first);
    for (const change of buffered) this.#send(watcher, change, new Map());
    // If the store was replaced in the meantime, the watcher would miss the new store's changes.
    if (this.#byStore.get(watcher.storeId)?.has(watcher) === true) this.#scheduleHeartbeat(watcher);
    else stream.end();
  }

  remove(watcher: Watcher): void {
    watcher.heartbeat?.cancel();
    const watchers = this.#byStore.get(watcher.storeId);
    if (watchers?.delete(watcher) !== true) return;
    this.#count -= 1;
    if (watchers.size === 0) this.#byStore.delete(watcher.storeId);
  }

  /** @param change null ends the store's watches, so that their clients start again */
  deliver(storeId: string, change: RecentChange | null): void {
    const lines = new Map<string, Uint8Array | null>();
    for (const watcher of [...(this.#byStore.get(storeId) ?? [])]) {
      if (change === null) this.#end(watcher);
      else if (watcher.buffered === null) this.#send(watcher, change, lines);
      else watcher.buffered.push(change);
    }
  }

  /** The clients that watch exactly this prefix. */
  clientsOf(storeId: string, prefix: string): readonly WatchClient[] {
    const watchers = [...(this.#byStore.get(storeId) ?? [])];
    return watchers.filter(({ reader }) => reader.prefix === prefix).map(({ client }) => client);
  }

  endAll(): void {
    for (const watchers of [...this.#byStore.values()]) for (const each of [...watchers]) this.#end(each);
  }

  /** A watch that has not started yet ends as soon as it starts. */
  #end(watcher: Watcher): void {
    this.remove(watcher);
    if (watcher.buffered === null) watcher.stream.end();
  }

  /** @param lines caches the encodings of this change across watchers */
  #send(watcher: Watcher, change: RecentChange, lines: Map<string, Uint8Array | null>): void {
    if (change.revision <= watcher.sentRevision) return;
    const { reader, stream } = watcher;
    const cacheKey = `${reader.secrets === null} ${reader.prefix}`;
    let line = lines.get(cacheKey);
    if (line === undefined) {
      line = changeLine(change, reader);
      lines.set(cacheKey, line);
    }
    watcher.sentRevision = change.revision;
    if (line !== null) stream.send(line);
  }

  #scheduleHeartbeat(watcher: Watcher): void {
    watcher.heartbeat = this.#context.clock.after(
      HEARTBEAT_INTERVAL_MS,
      () => void this.#sendHeartbeat(watcher),
    );
  }

  /**
   * Sends the current revision, so that a watcher of an idle store can resume on another master without a full listing.
   */
  async #sendHeartbeat(watcher: Watcher): Promise<void> {
    const { master } = this.#context;
    const revision = master.state().eventCount;
    if (!(await master.confirmRead()) || watcher.stream.isClosed) return;
    watcher.stream.send(heartbeatLine(revision));
    this.#scheduleHeartbeat(watcher);
  }
}

/** Tells the client that it has received all changes up to the revision. */
export function heartbeatLine(revision: number): Uint8Array {
  return Buffer.from(`{"kind":"heartbeat","revision":${revision}}\n`);
}

/** Returns null if no changed key matches the reader's prefix. */
export function changeLine(change: RecentChange, reader: StoreReader): Uint8Array | null {
  const put = change.put.filter(({ key }) => key.startsWith(reader.prefix));
  const deleted = change.deleted.filter((key) => key.startsWith(reader.prefix));
  if (put.length + deleted.length === 0) return null;
  const entries = put.map((entry) => entryJson(entry, reader)).join(",");
  return Buffer.from(
    `{"kind":"changed","revision":${change.revision},"put":[${entries}],"deleted":${JSON.stringify(deleted)}}\n`,
  );
}
