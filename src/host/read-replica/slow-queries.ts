// Lets a query outlast its request. The client gets the progress instead of the result, and its retry joins the query.
import { HISTORY_LOADING } from "../../contract/calls/election-errors.ts";
import type { HistoryResponse } from "../../history/index.ts";

/** How long the first request waits for the result, and how long each retry does. Milliseconds. */
export const FIRST_WAIT_MS = 15_000;
export const RETRY_WAIT_MS = 3_000;
/** A query is canceled, or its result is dropped, if no client retries within this time. Milliseconds. */
export const ABANDONED_MS = 10_000;
/** Further slow queries are canceled, and start again with their retries. */
const QUERIES_MAX = 32;

export const ABANDONED = { status: 503, value: "The query was canceled; try again" };

export interface QueryControl {
  isWanted(): boolean;
  /** Records the log index that a search has reached. Throws if the query is no longer wanted. */
  onProgress(index: number): void;
}

class Canceled extends Error {}

class RunningQuery {
  readonly result: Promise<HistoryResponse>;
  /** Whether each waiting client is still connected. */
  readonly clients = new Set<() => boolean>();
  position: number | null = null;
  /** Set while a retry is expected. */
  expiry: NodeJS.Timeout | undefined;

  constructor(work: (control: QueryControl) => Promise<HistoryResponse>) {
    const isWanted = () => this.expiry !== undefined || [...this.clients].some((isActive) => isActive());
    const onProgress = (index: number): void => {
      this.position = index;
      if (!isWanted()) throw new Canceled();
    };
    this.result = Promise.resolve({ isWanted, onProgress })
      .then(work)
      .catch((error: unknown) => (error instanceof Canceled ? ABANDONED : Promise.reject(error)));
  }
}

export class SlowQueries {
  readonly #queries = new Map<string, RunningQuery>();
  readonly #replayPosition: () => number | null;

  /** @param replayPosition the entry that is being indexed, for which a query may be waiting */
  constructor(replayPosition: () => number | null) {
    this.#replayPosition = replayPosition;
  }

  /** @param key identifies the query and its user's permissions */
  async run(
    key: string,
    isActive: () => boolean,
    work: (control: QueryControl) => Promise<HistoryResponse>,
  ): Promise<HistoryResponse> {
    const joined = this.#queries.get(key);
    const query = joined ?? new RunningQuery(work);
    query.clients.add(isActive);
    const response = await within(joined === undefined ? FIRST_WAIT_MS : RETRY_WAIT_MS, query.result).finally(
      () => {
        query.clients.delete(isActive);
        this.#forget(key, query);
      },
    );
    if (response !== null) return response;
    if (isActive() && !this.#queries.has(key) && this.#queries.size < QUERIES_MAX) {
      this.#queries.set(key, query);
      query.expiry = setTimeout(() => this.#forget(key, query), ABANDONED_MS).unref();
    }
    const position = this.#replayPosition() ?? query.position;
    const value = `The log is still being read${position === null ? "" : `, now at entry ${position}`}`;
    return { status: 503, value, errorCode: HISTORY_LOADING };
  }

  #forget(key: string, query: RunningQuery): void {
    clearTimeout(query.expiry);
    query.expiry = undefined;
    if (this.#queries.get(key) === query) this.#queries.delete(key);
  }
}

function within<Value>(ms: number, result: Promise<Value>): Promise<Value | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, null);
    void result.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
