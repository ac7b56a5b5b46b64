// The history of a master's log. Entries older than the first query about the past are indexed from the log directory,
// newest first; newer ones come from the log follower.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import {
  type CacheOptions,
  HistoryReader,
  hasEntries,
  type LogFollower,
  type SegmentCache,
} from "../../history/index.ts";
import { type Logger, silentLogger } from "../../kernel/ports.ts";
import { openHistoryCache } from "../log-tools/cache-room.ts";
import { flushSegment } from "../log-tools/history-cache.ts";
import { HISTORY_DIR } from "../log-tools/log-dir.ts";
import { LogIndexer } from "../log-tools/log-indexer.ts";
import { saveHistoryStart } from "./history-start.ts";

export class LogHistory {
  /** Serves only the current state until `openPast` has resolved. */
  readonly reader: HistoryReader;
  /** The entry that is being read from the log directory, if any. */
  position: number | null = null;
  readonly #cache: SegmentCache;
  readonly #indexer: LogIndexer;
  readonly #follower: LogFollower;
  readonly #logger: Logger;
  #opened: Promise<void> | null = null;
  #indexed: Promise<void> | null = null;

  private constructor(dataDirectory: string, cache: SegmentCache, follower: LogFollower, logger: Logger) {
    this.#cache = cache;
    this.#follower = follower;
    this.#logger = logger;
    follower.skipsLargeStates = true;
    this.#indexer = new LogIndexer(cache, {
      dataDirectory,
      pause: (index) => {
        this.position = index;
        return pause(0);
      },
      onIdle: () => {
        this.position = null;
      },
      skipsLargeStates: () => follower.skipsLargeStates,
      onRebuild: () => this.#keepEntries(),
      onStart: (start) => saveHistoryStart(dataDirectory, start).catch((error) => logFailure(logger, error)),
    });
    this.reader = new HistoryReader(cache, [follower], this.#indexer);
  }

  /** @param follower keeps following the log; its segments must be flushed to the cache when they grow long */
  static async open(
    dataDirectory: string,
    follower: LogFollower,
    { logger = silentLogger, ...bounds }: CacheOptions & { readonly logger?: Logger } = {},
  ): Promise<LogHistory> {
    const dir = join(dataDirectory, HISTORY_DIR);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const cache = await openHistoryCache(dir, {
      ...bounds,
      onWriteError: (error) => logFailure(logger, error),
    });
    return new LogHistory(dataDirectory, cache, follower, logger);
  }

  /** Indexes the newest entries. After that, a query indexes whatever else it needs. */
  openPast(): Promise<void> {
    this.#opened ??= this.#openUpTo(this.#follower.startCollecting().index);
    return this.#opened;
  }

  /** Indexes the whole log, newest first, and logs a failure. Queries take turns with it. */
  readPast(): Promise<void> {
    this.#indexed ??= this.#indexAll().catch((error) => logFailure(this.#logger, error));
    return this.#indexed;
  }

  async flushSegment(follower: LogFollower): Promise<void> {
    await flushSegment(this.#cache, follower);
    // The follower must not wait for a replay.
    this.#indexer.refresh().catch((error) => logFailure(this.#logger, error));
  }

  /** A client that has read one past state will probably read more. */
  async #keepEntries(): Promise<void> {
    const follower = this.#follower;
    follower.skipsLargeStates = false;
    if (!hasEntries(follower.currentSegment().segment)) await flushSegment(this.#cache, follower);
  }

  async #openUpTo(last: number): Promise<void> {
    await this.#indexer.open(last);
    await this.#indexer.index(last);
  }

  async #indexAll(): Promise<void> {
    await this.openPast();
    // Without room on the disk, the work would be lost.
    const part = hasEntries(this.#follower.currentSegment().segment) ? "entries" : "marks";
    if (!this.#cache.list().some((each) => this.#cache.isOnDisk(each, part))) return;
    for (
      let next = this.#indexer.newestUnindexed();
      next !== undefined;
      next = this.#indexer.newestUnindexed()
    )
      await this.#indexer.index(next);
  }
}

function logFailure(logger: Logger, error: unknown): void {
  logger.error("history.failed", { path: HISTORY_DIR, error });
}
