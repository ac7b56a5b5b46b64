// The history of a master's log. Entries older than the first query are read from the log directory in the background;
// newer ones come from the log follower.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { HistoryReader, type LogFollower, SegmentCache } from "../../history/index.ts";
import { flushSegment, readIntoCache } from "../log-tools/history-cache.ts";
import { compressors } from "../node/compression.ts";
import { createNodeDisk } from "../node/disk.ts";

export class LogHistory {
  readonly historian: HistoryReader;
  /** Resolves when the older entries have been read. */
  readonly past: Promise<true>;
  readonly #cache: SegmentCache;

  private constructor(dataDirectory: string, cache: SegmentCache, follower: LogFollower) {
    this.#cache = cache;
    this.historian = new HistoryReader(cache, [follower.startCollecting()]);
    this.past = this.#readPast(dataDirectory, follower.index);
  }

  /** @param follower keeps following the log; its segments must be flushed to the cache when they grow long */
  static async open(dataDirectory: string, follower: LogFollower): Promise<LogHistory> {
    const dir = join(dataDirectory, "history");
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const cache = await SegmentCache.open(createNodeDisk(dir), compressors());
    return new LogHistory(dataDirectory, cache, follower);
  }

  async flushSegment(follower: LogFollower): Promise<void> {
    await flushSegment(this.#cache, follower);
  }

  async #readPast(dataDirectory: string, last: number): Promise<true> {
    await this.flushSegment(await readIntoCache(this.#cache, { dataDirectory, last, rest: () => pause(0) }));
    return true;
  }
}
