// Manages a master's read replica: a thread that follows the log and serves large lists, operator events and history
// queries. It holds a second copy of the state and applies every entry again, so it runs only while clients use it.
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { PageReceiver, type TransferredResponse } from "../../api/lists/page-transfer.ts";
import type { Feed, HistoryResponse, HistoryService, ListRequest, ReadReplica } from "../../api/types.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import type { ChangeNotification, HistoryRequest, LoggedEntry } from "../../history/index.ts";
import type { DeflatedChunk } from "../../http/gzip-chunks.ts";
import { errorStack } from "../../kernel/errors.ts";
import { asIndex } from "../../kernel/ids.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { Master } from "../../master/types.ts";
import { trimHistoryCache } from "../log-tools/cache-room.ts";
import { HISTORY_DIR } from "../log-tools/log-dir.ts";
import type { LoggingOptions } from "../logging/pino-logger.ts";
import { earlyView } from "./early-views.ts";

/** Plain data, because it is cloned into the thread. */
export interface ReplicaThreadData {
  readonly dataDirectory: string;
  readonly logging: LoggingOptions;
}

export type ToThread =
  | { readonly kind: "query"; readonly id: number; readonly query: HistoryRequest }
  /** Gets a response when the whole log has been indexed. */
  | { readonly kind: "index"; readonly id: number }
  /** Cancels a query. */
  | { readonly kind: "cancel"; readonly id: number }
  | {
      readonly kind: "list";
      readonly id: number;
      readonly request: ListRequest;
      /** Send operator events after the response, until "unsubscribe". */
      readonly subscribe: boolean;
    }
  | { readonly kind: "unsubscribe"; readonly id: number }
  | { readonly kind: "entries"; readonly entries: readonly LoggedEntry[]; readonly commit: number }
  /** Turns change notifications on or off. */
  | { readonly kind: "follow"; readonly isFollowed: boolean };

export type FromThread =
  | { readonly kind: "response"; readonly id: number; readonly response: HistoryResponse }
  /** Requests the committed entries from this index on, as far as the master has them. */
  | { readonly kind: "read-entries"; readonly from: number }
  | { readonly kind: "changes"; readonly changes: ChangeNotification }
  /** The replica has loaded its state, has caught up with the log, and can serve lists. */
  | { readonly kind: "ready" }
  /** One response for several identical requests. Null if the replica cannot serve them. */
  | {
      readonly kind: "list";
      readonly ids: readonly number[];
      readonly series: string | null;
      readonly response: TransferredResponse | null;
    }
  /** RecordIO records in HTTP chunks, for subscribers that receive identical events. */
  | { readonly kind: "events"; readonly ids: readonly number[]; readonly chunks: Uint8Array }
  | { readonly kind: "forget"; readonly series: string };

export type PostMessage = (message: FromThread, transfer?: readonly ArrayBuffer[]) => void;

const THREAD = new URL("./thread.ts", import.meta.url);
/** The thread stops after this long without a request. Milliseconds. */
const IDLE_MS = 10 * 60_000;
/** After the thread crashes, the main thread serves lists for this long instead of restarting it. Milliseconds. */
const RESTART_BACKOFF_MS = 60_000;
/**
 * Two list requests within this time indicate a polling client, and start the thread. A single list is cheaper to build
 * on the main thread than the state is to load. Milliseconds.
 */
const POLL_INTERVAL_MS_MAX = 90_000;

const STOPPED: HistoryResponse = { status: 503, body: "The history reader has stopped; try again" };

export interface HostReadReplica extends ReadReplica, HistoryService {
  /**
   * Calls `listener` at most ten times a second, until the returned function is called.
   * @param onEnd called if the thread exits unexpectedly
   */
  follow(listener: (notification: ChangeNotification) => void, onExit: () => void): () => void;
  /** Brings the history cache up to date. A thread that this starts stops afterwards, unless a client has used it. */
  index(): Promise<void>;
  /** Shrinks the history cache if its disk is nearly full, without starting the thread. Logs a failure. */
  trim(): Promise<void>;
  stop(): Promise<void>;
}

/** Maps each change listener to its exit callback. */
type Listeners = Map<(notification: ChangeNotification) => void, () => void>;

export function createReadReplica(data: ReplicaThreadData, master: Master, logger: Logger): HostReadReplica {
  let thread: ReplicaThread | null = null;
  let exitedAt = Number.NEGATIVE_INFINITY;
  let listedAt = Number.NEGATIVE_INFINITY;
  let uses = 0;
  const listeners: Listeners = new Map();
  const isBackingOff = (): boolean => thread === null && performance.now() - exitedAt < RESTART_BACKOFF_MS;
  const idle = setTimeout(() => {
    if (listeners.size > 0 || thread?.isInUse === true) {
      idle.refresh();
      return;
    }
    void thread?.stop();
    thread = null;
  }, IDLE_MS).unref();
  const ensureThread = (): ReplicaThread => {
    idle.refresh();
    uses++;
    if (thread !== null) return thread;
    thread = new ReplicaThread(data, master, listeners, (reason) => {
      thread = null;
      exitedAt = performance.now();
      logger.error("read-replica.exited", { reason });
      for (const end of [...listeners.values()]) end();
    });
    if (listeners.size > 0) thread.follow(true);
    return thread;
  };
  return {
    async query(query, signal) {
      const used = ensureThread();
      const early = used.isReady ? null : await earlyView(master, data.dataDirectory, query);
      if (early !== null) used.refreshWhenReady();
      return early ?? (thread === used ? await used.query(query, signal) : STOPPED);
    },
    async index() {
      const wasRunning = thread !== null;
      const [used, usesBefore] = [ensureThread(), uses];
      await used.index();
      if (wasRunning || uses > usesBefore || thread !== used) return;
      thread = null;
      await used.stop();
    },
    trim: () =>
      trimHistoryCache(join(data.dataDirectory, HISTORY_DIR)).catch((error: unknown) =>
        logger.error("history.failed", { path: HISTORY_DIR, error }),
      ),
    // The replica may learn of a commit before the main thread does.
    asOf: () => Math.max(master.status().commitIndex, thread?.notifiedIndex ?? 0),
    follow(listener, onExit) {
      listeners.set(listener, onExit);
      ensureThread().follow(true);
      return () => {
        listeners.delete(listener);
        if (listeners.size === 0) thread?.follow(false);
      };
    },
    compressed: (chunk) => thread?.compressed(chunk),
    async list(request, feed) {
      const isPolled = performance.now() - listedAt < POLL_INTERVAL_MS_MAX;
      listedAt = performance.now();
      const isWorthStarting = isPolled || needsReplica(request, feed);
      if (isBackingOff() || (thread === null && !isWorthStarting)) return null;
      return await ensureThread().list(request, feed);
    },
    async stop() {
      clearTimeout(idle);
      const stopping = thread?.stop();
      thread = null;
      await stopping;
    },
  };
}

/**
 * Whether the request must wait for the replica to load. The main thread cannot serve a follower read or a stream that
 * survives a failover, and it would filter a large response without yielding.
 */
function needsReplica({ leader, filter }: ListRequest, feed?: Feed): boolean {
  return leader !== null || filter !== null || feed?.survivesFailover === true;
}

class ReplicaThread {
  readonly #worker: Worker;
  readonly #waiting = new Map<number, (response: HistoryResponse) => void>();
  readonly #listsWaiting = new Map<number, (chunks: Chunks | null) => void>();
  readonly #feeds = new Map<number, Feed>();
  readonly #receiver = new PageReceiver();
  readonly #listeners: Listeners;
  /** The index of the latest change notification. */
  notifiedIndex = 0;
  #lastId = 0;
  #isReady = false;
  #needsRefresh = false;
  #isStopped = false;

  constructor(
    data: ReplicaThreadData,
    master: Master,
    listeners: Listeners,
    onExit: (reason: string) => void,
  ) {
    this.#listeners = listeners;
    this.#worker = new Worker(THREAD, { workerData: data, name: "history" });
    let reason = "";
    this.#worker.on("message", (message: FromThread) => this.#onMessage(master, message));
    this.#worker.once("error", (error) => {
      reason = errorStack(error);
    });
    this.#worker.once("exit", (code) => {
      for (const id of [...this.#waiting.keys()]) this.#resolveQuery(id, STOPPED);
      this.#resolveLists([...this.#listsWaiting.keys()], null);
      for (const feed of [...this.#feeds.values()]) feed.end();
      if (!this.#isStopped) onExit(reason || `code ${code}`);
    });
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** The thread reports no change from before it loaded its state, and an early view may lack one. */
  refreshWhenReady(): void {
    this.#needsRefresh = true;
  }

  get isInUse(): boolean {
    return this.#feeds.size + this.#waiting.size + this.#listsWaiting.size > 0;
  }

  query(query: HistoryRequest, signal?: AbortSignal): Promise<HistoryResponse> {
    const id = ++this.#lastId;
    signal?.addEventListener("abort", () => this.#post({ kind: "cancel", id }));
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#post({ kind: "query", id, query });
      if (signal?.aborted === true) this.#post({ kind: "cancel", id });
    });
  }

  index(): Promise<unknown> {
    const id = ++this.#lastId;
    this.#post({ kind: "index", id });
    return new Promise((resolve) => void this.#waiting.set(id, resolve));
  }

  follow(isFollowed: boolean): void {
    this.#post({ kind: "follow", isFollowed });
  }

  compressed(chunk: Uint8Array): DeflatedChunk | undefined {
    return this.#receiver.compressed(chunk);
  }

  async list(request: ListRequest, feed?: Feed): Promise<Chunks | null> {
    if ((!this.#isReady && !needsReplica(request, feed)) || feed?.signal.aborted === true) return null;
    const id = ++this.#lastId;
    if (feed !== undefined) this.#feeds.set(id, feed);
    feed?.signal.addEventListener("abort", () => this.#unsubscribe(id));
    return await new Promise((resolve) => {
      this.#listsWaiting.set(id, resolve);
      this.#post({ kind: "list", id, request, subscribe: feed !== undefined });
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#worker.terminate();
  }

  #onMessage(master: Master, message: FromThread): void {
    switch (message.kind) {
      case "read-entries":
        void this.#sendEntries(master, message.from);
        break;
      case "response":
        this.#resolveQuery(message.id, message.response);
        break;
      case "changes":
        this.notifiedIndex = message.changes.index;
        for (const listener of this.#listeners.keys()) listener(message.changes);
        break;
      case "ready":
        this.#isReady = true;
        if (this.#needsRefresh) {
          const changes = {
            index: master.status().commitIndex,
            time: master.state().wall,
            touched: ["cluster"],
          } as const;
          this.#onMessage(master, { kind: "changes", changes });
        }
        break;
      case "list": {
        const { ids, series, response } = message;
        this.#resolveLists(ids, response === null ? null : this.#receiver.unpack(series, response));
        break;
      }
      case "events":
        for (const id of message.ids) this.#feeds.get(id)?.send(message.chunks);
        break;
      case "forget":
        this.#receiver.forget(message.series);
        break;
    }
  }

  #resolveQuery(id: number, response: HistoryResponse): void {
    this.#waiting.get(id)?.(response);
    this.#waiting.delete(id);
  }

  #resolveLists(ids: readonly number[], chunks: Chunks | null): void {
    for (const id of ids) {
      this.#listsWaiting.get(id)?.(chunks);
      this.#listsWaiting.delete(id);
      if (chunks === null) this.#unsubscribe(id);
    }
  }

  #unsubscribe(id: number): void {
    if (this.#feeds.delete(id)) this.#post({ kind: "unsubscribe", id });
  }

  async #sendEntries(master: Master, from: number): Promise<void> {
    const page = await master.committedFrom(asIndex(from)).catch(() => ({ entries: [], commit: 0 }));
    const entries = page.entries.map(({ index, payload }) => ({ index, payload }));
    this.#post({ kind: "entries", entries, commit: page.commit });
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message);
  }
}
