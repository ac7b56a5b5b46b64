// Serves cluster-wide list requests on the read replica, with the same code as the main thread.
import { setImmediate as immediately, setTimeout as pause } from "node:timers/promises";
import { PAGE_CACHE_TTL_MS } from "../../api/limits.ts";
import { filterList } from "../../api/lists/filter-list.ts";
import { Lists } from "../../api/lists/lists.ts";
import { PageSender } from "../../api/lists/page-transfer.ts";
import { seriesOf } from "../../api/lists/queries.ts";
import type { ListRequest, OwnMasterInfo } from "../../api/types.ts";
import type { Chunks } from "../../contract/codec/composer.ts";
import type { LogFollower } from "../../history/index.ts";
import { type DeflatedChunk, deflateChunk } from "../../http/gzip-chunks.ts";
import type { Logger } from "../../kernel/ports.ts";
import { nodeClock } from "../node/clock.ts";
import type { PostMessage } from "./read-replica.ts";

/** The longest run before yielding to the event loop. Milliseconds. */
const SLICE_MS = 10;
/**
 * After a response, the next identical request waits as long as that response took, up to this limit. So clients that
 * poll continuously share responses and use at most half a core. Milliseconds.
 */
const COOLDOWN_MS_MAX = 500;

/** Identical requests that are queued and will share one response. */
interface RequestBatch {
  /** The latest request, because the ACLs may have changed. */
  request: ListRequest;
  wantsCompressed: boolean;
  /** By request id: the callback for when the response starts being built. */
  readonly callbacks: Map<number, () => void>;
}

/** The unfiltered response as of a log index. */
interface FullResponse {
  readonly index: number;
  readonly chunks: Chunks;
}

export class ListHandler {
  readonly #follower: LogFollower;
  readonly #lists: Lists;
  readonly #post: PostMessage;
  readonly #logger: Logger;
  readonly #sender = new PageSender();
  readonly #waiting = new Map<string, RequestBatch>();
  /** By query. Retained until the main thread drops its cached pages. */
  readonly #fullResponses = new Map<string, FullResponse>();
  /** By query: resolves when the next response may start. */
  readonly #queues = new Map<string, Promise<void>>();
  /** By query: the timer that expires the cached pages on both threads. */
  readonly #expiryTimers = new Map<string, NodeJS.Timeout>();
  #leader: ListRequest["leader"] = null;

  constructor(
    follower: LogFollower,
    { advertised, startedAt, flags }: OwnMasterInfo,
    post: PostMessage,
    logger: Logger,
  ) {
    this.#follower = follower;
    this.#lists = new Lists({
      master: {
        state: () => follower.state,
        watch: (cached) => follower.watch(cached),
        confirmRead: async () => true,
      },
      clock: nodeClock,
      slicing: { sliceMs: SLICE_MS, pauseMs: 0 },
      advertised: () => advertised,
      startedAt,
      flags,
      leaderInfo: () => this.#leader,
    });
    this.#post = post;
    this.#logger = logger;
  }

  /** @param onStart called when building starts; the response reflects the state at that time or later */
  enqueue(id: number, request: ListRequest, onStart: () => void = () => undefined): void {
    const { query, filter } = request;
    const key = JSON.stringify([query, filter === null ? "all" : filter.principal]);
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) {
      waiting.callbacks.set(id, onStart);
      waiting.request = request;
      waiting.wantsCompressed ||= request.wantsCompressed;
      return;
    }
    const batch: RequestBatch = {
      request,
      wantsCompressed: request.wantsCompressed,
      callbacks: new Map([[id, onStart]]),
    };
    this.#waiting.set(key, batch);
    const queued = (this.#queues.get(key) ?? Promise.resolve()).then(async () => {
      this.#waiting.delete(key);
      const startMs = nodeClock.monotonicMs();
      await this.#respond(batch);
      await pause(Math.min(COOLDOWN_MS_MAX, nodeClock.monotonicMs() - startMs));
      if (this.#queues.get(key) === queued) this.#queues.delete(key);
    });
    this.#queues.set(key, queued);
  }

  async #respond({ request, wantsCompressed, callbacks }: RequestBatch): Promise<void> {
    const { query, filter } = request;
    const ids = [...callbacks.keys()];
    for (const onStart of callbacks.values()) onStart();
    const startMs = nodeClock.monotonicMs();
    try {
      const full = await this.#fullResponseFor(request);
      const series = filter === null ? seriesOf(query) : null;
      const chunks = filter === null ? full : filterList(filter, this.#follower.state, query, full);
      const compressed = wantsCompressed
        ? await deflateInSlices(this.#sender.uncompressedPages(series, chunks))
        : undefined;
      this.#send(ids, series, chunks, compressed);
      const ms = Math.round(nodeClock.monotonicMs() - startMs);
      this.#logger.debug("list built", { kind: query.kind, readers: ids.length, ms });
    } catch (error) {
      this.#logger.error("list failed", { question: query, error: String(error) });
      this.#post({ kind: "list", ids, series: null, response: null });
    } finally {
      // Also for filtered responses, which are derived from the same pages.
      const retained = seriesOf(query);
      if (retained !== null) this.#retain(retained);
    }
  }

  /** Reuses the previous response if the state is unchanged. */
  async #fullResponseFor({ query, leader }: ListRequest): Promise<Chunks> {
    const series = seriesOf(query);
    const { index } = this.#follower;
    // Every response includes the leader.
    if (leader?.id !== this.#leader?.id) this.#fullResponses.clear();
    this.#leader = leader;
    const cached = series === null ? undefined : this.#fullResponses.get(series);
    if (cached?.index === index) return cached.chunks;
    const chunks = (await this.#lists.query(query))?.value;
    if (chunks === undefined) throw new Error("the list build was abandoned");
    if (series !== null) this.#fullResponses.set(series, { index, chunks });
    return chunks;
  }

  #send(
    ids: readonly number[],
    series: string | null,
    chunks: Chunks,
    compressed?: ReadonlyMap<string, DeflatedChunk>,
  ): void {
    const response = this.#sender.pack(series, chunks, compressed);
    const transfer = [response.inline, ...response.pages.values()].map(({ buffer }) => buffer);
    this.#post({ kind: "list", ids, series, response }, transfer);
  }

  #retain(series: string): void {
    clearTimeout(this.#expiryTimers.get(series));
    const expire = (): void => {
      this.#expiryTimers.delete(series);
      this.#fullResponses.delete(series);
      this.#sender.forget(series);
      this.#post({ kind: "forget", series });
    };
    this.#expiryTimers.set(series, setTimeout(expire, PAGE_CACHE_TTL_MS));
  }
}

/** Compresses in time slices, so that the thread can process other messages in between. */
async function deflateInSlices(
  chunks: ReadonlyMap<string, Uint8Array>,
): Promise<ReadonlyMap<string, DeflatedChunk>> {
  const compressed = new Map<string, DeflatedChunk>();
  let startMs = nodeClock.monotonicMs();
  for (const [name, chunk] of chunks) {
    compressed.set(name, deflateChunk(chunk));
    if (nodeClock.monotonicMs() - startMs < SLICE_MS) continue;
    await immediately();
    startMs = nodeClock.monotonicMs();
  }
  return compressed;
}
