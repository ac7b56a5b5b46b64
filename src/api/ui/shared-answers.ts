// Caches history responses for the web UI. After a change, all open tabs send the same queries. A request that names a
// log index gets a cached response that is at least that recent. The bytes are shared too, so they are compressed once.
import { legacyJson, type Reply, text } from "../http/reply.ts";
import type { PastQuestion, PastReader } from "../types.ts";

/** A request header with a log index. Any response that includes that entry is acceptable. */
export const AS_OF_HEADER = "tepui-as-of";
/** The oldest response is evicted first. */
const ANSWERS_KEPT_MAX = 50;
const INDEX = /^\d{1,15}$/;

interface Shared {
  readonly reply: Promise<Reply>;
  /** The response includes at least this log entry. */
  readonly asOf: number;
  /** The clients that have not disconnected while waiting. The query is aborted when none is left. */
  askers: number;
  readonly over: AbortController;
}

export class SharedAnswers {
  readonly #history: PastReader;
  readonly #answers = new Map<string, Shared>();

  constructor(history: PastReader) {
    this.#history = history;
  }

  /**
   * @param asOf the value of the request header; without it, the cache is bypassed
   * @param disconnected aborted when the client disconnects
   */
  async to(question: PastQuestion, asOf: string | undefined, gone?: AbortSignal): Promise<Reply> {
    if (asOf === undefined || !INDEX.test(asOf)) return await this.#ask(question, gone);
    const key = JSON.stringify(question);
    const known = this.#answers.get(key);
    const isGood = known !== undefined && known.asOf >= Number(asOf) && !known.over.signal.aborted;
    const shared = isGood ? known : this.#begin(key, question);
    shared.askers += 1;
    gone?.addEventListener("abort", () => {
      shared.askers -= 1;
      if (shared.askers === 0) shared.over.abort();
    });
    const reply = await shared.reply;
    // Errors are not cached, because a retry may succeed.
    if (reply.status !== 200 && this.#answers.get(key) === shared) this.#answers.delete(key);
    return reply;
  }

  #begin(key: string, question: PastQuestion): Shared {
    const over = new AbortController();
    const shared = { asOf: this.#history.asOf(), reply: this.#ask(question, over.signal), askers: 0, over };
    this.#answers.delete(key);
    this.#answers.set(key, shared);
    const [oldest] = this.#answers.keys();
    if (this.#answers.size > ANSWERS_KEPT_MAX && oldest !== undefined) this.#answers.delete(oldest);
    return shared;
  }

  async #ask(question: PastQuestion, over: AbortSignal | undefined): Promise<Reply> {
    const { status, body } = await this.#history.ask(question, over);
    return status === 200 ? legacyJson(body, null) : text(status, body);
  }
}
