// Caches history responses for the web UI. After a change, all open tabs send the same queries. A request that names a
// log index gets a cached response that is at least that recent. The bytes are shared too, so they are compressed once.
import { ERROR_CODE_HEADER } from "../../../contract/calls/election-errors.ts";
import { legacyJson, type Reply, text } from "../../http/reply.ts";
import type { HistoryRequest, HistoryService } from "../../types.ts";

/** A request header with a log index. Any response that includes that entry is acceptable. */
export const AS_OF_HEADER = "tepui-as-of";
/** The oldest response is evicted first. */
const CACHED_RESPONSES_MAX = 50;
const INDEX = /^\d{1,15}$/;

interface CacheEntry {
  readonly reply: Promise<Reply>;
  /** The response includes at least this log entry. */
  readonly asOf: number;
  /** The clients that have not disconnected while waiting. The query is aborted when none is left. */
  waiters: number;
  readonly abort: AbortController;
}

export class ResponseCache {
  readonly #history: HistoryService;
  readonly #entries = new Map<string, CacheEntry>();

  constructor(history: HistoryService) {
    this.#history = history;
  }

  /**
   * @param asOf the value of the request header; without it, the cache is bypassed
   * @param disconnected aborted when the client disconnects
   */
  async get(query: HistoryRequest, asOf: string | undefined, disconnected?: AbortSignal): Promise<Reply> {
    if (asOf === undefined || !INDEX.test(asOf)) return await this.#fetch(query, disconnected);
    const key = JSON.stringify(query);
    const cached = this.#entries.get(key);
    const isFresh = cached !== undefined && cached.asOf >= Number(asOf) && !cached.abort.signal.aborted;
    const entry = isFresh ? cached : this.#start(key, query);
    entry.waiters += 1;
    disconnected?.addEventListener("abort", () => {
      entry.waiters -= 1;
      if (entry.waiters === 0) entry.abort.abort();
    });
    const reply = await entry.reply;
    // Errors are not cached, because a retry may succeed.
    if (reply.status !== 200 && this.#entries.get(key) === entry) this.#entries.delete(key);
    return reply;
  }

  #start(key: string, query: HistoryRequest): CacheEntry {
    const abort = new AbortController();
    const entry = { asOf: this.#history.asOf(), reply: this.#fetch(query, abort.signal), waiters: 0, abort };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    const [oldest] = this.#entries.keys();
    if (this.#entries.size > CACHED_RESPONSES_MAX && oldest !== undefined) this.#entries.delete(oldest);
    return entry;
  }

  async #fetch(query: HistoryRequest, signal: AbortSignal | undefined): Promise<Reply> {
    const { status, body, errorCode } = await this.#history.query(query, signal);
    return status === 200
      ? legacyJson(body, null)
      : text(status, body, errorCode === undefined ? [] : [ERROR_CODE_HEADER, errorCode]);
  }
}
