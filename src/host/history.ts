// Manages a master's read replica: a thread that follows the log and serves large lists, operator events and history
// queries. In a small cluster it starts on the first request and stops when idle. In a large cluster it always runs.
import { Worker } from "node:worker_threads";
import { type HandedOver, TakingOver } from "../api/answers/handed-over.ts";
import { hasObjects } from "../api/answers/reads.ts";
import type { AskedList, Feed, ListReader, PastAnswer, PastReader } from "../api/types.ts";
import type { Pieces } from "../contract/composed.ts";
import type { Packed } from "../contract/packed-pieces.ts";
import type { LoggedEntry, News, Question } from "../history/index.ts";
import { asIndex } from "../kernel/ids.ts";
import type { Tracer } from "../kernel/ports.ts";
import type { Master } from "../master/types.ts";
import type { LoggingOptions } from "./pino-tracer.ts";

/** Plain data, because it is cloned into the thread. */
export interface HistoryThreadData {
  readonly dataDirectory: string;
  readonly logging: LoggingOptions;
}

export type ToThread =
  | { readonly kind: "question"; readonly id: number; readonly question: Question }
  /** Cancels a query. */
  | { readonly kind: "abandon"; readonly id: number }
  | {
      readonly kind: "list";
      readonly id: number;
      readonly asked: AskedList;
      /** Send operator events after the response, until "unfeed". */
      readonly isFed: boolean;
    }
  | { readonly kind: "unfeed"; readonly id: number }
  | { readonly kind: "entries"; readonly entries: readonly LoggedEntry[]; readonly commit: number }
  /** Turns change notifications on or off. */
  | { readonly kind: "follow"; readonly isFollowed: boolean };

export type FromThread =
  | { readonly kind: "answer"; readonly id: number; readonly answer: PastAnswer }
  /** Requests the committed entries from this index on, as far as the master has them. */
  | { readonly kind: "want"; readonly from: number }
  | { readonly kind: "news"; readonly news: News }
  /** The replica has loaded its state and can serve lists. */
  | { readonly kind: "ready" }
  /** One response for several identical requests. Null if the replica cannot serve them. */
  | {
      readonly kind: "list";
      readonly ids: readonly number[];
      readonly series: string | null;
      readonly answer: HandedOver | null;
    }
  /** RecordIO records in HTTP chunks, for subscribers that receive identical events. */
  | { readonly kind: "events"; readonly ids: readonly number[]; readonly chunks: Uint8Array }
  | { readonly kind: "forget"; readonly series: string };

export type Post = (message: FromThread, moved?: readonly ArrayBuffer[]) => void;

const THREAD = new URL("./history-thread.ts", import.meta.url);
/** The thread stops after this long without a request. Milliseconds. */
const IDLE_MS = 10 * 60_000;
/** After the thread crashes, the main thread serves lists for this long instead of restarting it. Milliseconds. */
const REST_MS = 60_000;
/** With this many agents and tasks, loading the state takes seconds, so the thread is started in advance. */
const READ_AHEAD_OBJECTS_MIN = 5_000;
const READ_AHEAD_LOOK_MS = 5_000;

const READ_AHEAD_QUESTION: Question = { path: "overview", query: {} };

export interface HistoryReader extends ListReader, PastReader {
  /**
   * Calls `listener` at most ten times a second, until the returned function is called.
   * @param onEnd called if the thread exits unexpectedly
   */
  follow(listener: (news: News) => void, onEnd: () => void): () => void;
  stop(): Promise<void>;
}

/** Maps each change listener to its exit callback. */
type Listeners = Map<(news: News) => void, () => void>;

export function historyReader(data: HistoryThreadData, master: Master, tracer: Tracer): HistoryReader {
  let thread: HistoryThread | null = null;
  let endedAt = Number.NEGATIVE_INFINITY;
  const listeners: Listeners = new Map();
  const isLarge = (): boolean => hasObjects(master.state(), READ_AHEAD_OBJECTS_MIN);
  const isResting = (): boolean => thread === null && performance.now() - endedAt < REST_MS;
  const idle = setTimeout(() => {
    if (listeners.size > 0 || thread?.isFeeding === true || isLarge()) {
      idle.refresh();
      return;
    }
    void thread?.stop();
    thread = null;
  }, IDLE_MS).unref();
  const running = (): HistoryThread => {
    idle.refresh();
    if (thread !== null) return thread;
    thread = new HistoryThread(data, master, listeners, (reason) => {
      thread = null;
      endedAt = performance.now();
      tracer.error("read-replica.exited", { reason });
      for (const end of [...listeners.values()]) end();
    });
    if (listeners.size > 0) thread.follow(true);
    return thread;
  };
  const ahead = setInterval(() => {
    if (thread === null && !isResting() && isLarge()) void running().ask(READ_AHEAD_QUESTION);
  }, READ_AHEAD_LOOK_MS).unref();
  return {
    ask: (question, over) => running().ask(question, over),
    // The replica may learn of a commit before the main thread does.
    asOf: () => Math.max(master.status().commitIndex, thread?.toldIndex ?? 0),
    follow(listener, onEnd) {
      listeners.set(listener, onEnd);
      running().follow(true);
      return () => {
        listeners.delete(listener);
        if (listeners.size === 0) thread?.follow(false);
      };
    },
    packed: (piece) => thread?.packed(piece),
    async list(asked, feed) {
      if (isResting()) return null;
      return await running().list(asked, feed);
    },
    async stop() {
      clearTimeout(idle);
      clearInterval(ahead);
      await thread?.stop();
    },
  };
}

class HistoryThread {
  readonly #worker: Worker;
  readonly #waiting = new Map<number, (answer: PastAnswer) => void>();
  readonly #listsWaiting = new Map<number, (pieces: Pieces | null) => void>();
  readonly #feeds = new Map<number, Feed>();
  readonly #taking = new TakingOver();
  readonly #listeners: Listeners;
  /** The index of the latest change notification. */
  toldIndex = 0;
  #asked = 0;
  #isReady = false;
  #isStopped = false;

  constructor(
    data: HistoryThreadData,
    master: Master,
    listeners: Listeners,
    onEnd: (reason: string) => void,
  ) {
    this.#listeners = listeners;
    this.#worker = new Worker(THREAD, { workerData: data, name: "history" });
    let reason = "";
    this.#worker.on("message", (message: FromThread) => this.#take(master, message));
    this.#worker.once("error", (error) => {
      reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    });
    this.#worker.once("exit", (code) => {
      for (const id of [...this.#waiting.keys()])
        this.#end(id, { status: 503, body: "The history reader has stopped; try again" });
      this.#endLists([...this.#listsWaiting.keys()], null);
      for (const feed of [...this.#feeds.values()]) feed.end();
      if (!this.#isStopped) onEnd(reason || `code ${code}`);
    });
  }

  get isFeeding(): boolean {
    return this.#feeds.size > 0;
  }

  ask(question: Question, over?: AbortSignal): Promise<PastAnswer> {
    const id = ++this.#asked;
    over?.addEventListener("abort", () => this.#post({ kind: "abandon", id }));
    return new Promise((resolve) => {
      this.#waiting.set(id, resolve);
      this.#post({ kind: "question", id, question });
    });
  }

  follow(isFollowed: boolean): void {
    this.#post({ kind: "follow", isFollowed });
  }

  packed(piece: Uint8Array): Packed | undefined {
    return this.#taking.packed(piece);
  }

  async list(asked: AskedList, feed?: Feed): Promise<Pieces | null> {
    const hasTime = asked.leader !== null || feed?.isLasting === true;
    if ((!this.#isReady && !hasTime) || feed?.over.aborted === true) return null;
    const id = ++this.#asked;
    if (feed !== undefined) this.#feeds.set(id, feed);
    feed?.over.addEventListener("abort", () => this.#unfeed(id));
    return await new Promise((resolve) => {
      this.#listsWaiting.set(id, resolve);
      this.#post({ kind: "list", id, asked, isFed: feed !== undefined });
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#worker.terminate();
  }

  #take(master: Master, message: FromThread): void {
    switch (message.kind) {
      case "want":
        void this.#tell(master, message.from);
        break;
      case "answer":
        this.#end(message.id, message.answer);
        break;
      case "news":
        this.toldIndex = message.news.index;
        for (const listener of this.#listeners.keys()) listener(message.news);
        break;
      case "ready":
        this.#isReady = true;
        break;
      case "list": {
        const { ids, series, answer } = message;
        this.#endLists(ids, answer === null ? null : this.#taking.unpack(series, answer));
        break;
      }
      case "events":
        for (const id of message.ids) this.#feeds.get(id)?.send(message.chunks);
        break;
      case "forget":
        this.#taking.forget(message.series);
        break;
    }
  }

  #end(id: number, answer: PastAnswer): void {
    this.#waiting.get(id)?.(answer);
    this.#waiting.delete(id);
  }

  #endLists(ids: readonly number[], pieces: Pieces | null): void {
    for (const id of ids) {
      this.#listsWaiting.get(id)?.(pieces);
      this.#listsWaiting.delete(id);
      if (pieces === null) this.#unfeed(id);
    }
  }

  #unfeed(id: number): void {
    if (this.#feeds.delete(id)) this.#post({ kind: "unfeed", id });
  }

  async #tell(master: Master, from: number): Promise<void> {
    const page = await master.committedFrom(asIndex(from)).catch(() => ({ entries: [], commit: 0 }));
    const entries = page.entries.map(({ index, payload }) => ({ index, payload }));
    this.#post({ kind: "entries", entries, commit: page.commit });
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message);
  }
}
