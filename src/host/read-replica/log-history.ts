// The history of a master's log. Entries older than the first query about the past are read from the log directory in
// the background; newer ones come from the log follower.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { HistoryReader, type LogFollower, SegmentCache } from "../../history/index.ts";
import { flushSegment, readIntoCache } from "../log-tools/history-cache.ts";
import { HISTORY_DIR } from "../log-tools/log-dir.ts";
import { compressors } from "../node/compression.ts";
import { createNodeDisk } from "../node/disk.ts";

export class LogHistory {
  /** Serves only the current state until `readPast` is called. */
  readonly reader: HistoryReader;
  readonly #dataDirectory: string;
  readonly #cache: SegmentCache;
  readonly #follower: LogFollower;
  #past: Promise<true> | null = null;

  private constructor(dataDirectory: string, cache: SegmentCache, follower: LogFollower) {
    this.#dataDirectory = dataDirectory;
    this.#cache = cache;
    this.#follower = follower;
    this.reader = new HistoryReader(cache, [follower]);
  }

  /** @param follower keeps following the log; its segments must be flushed to the cache when they grow long */
  static async open(dataDirectory: string, follower: LogFollower): Promise<LogHistory> {
    const dir = join(dataDirectory, HISTORY_DIR);
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const cache = await SegmentCache.open(createNodeDisk(dir), compressors());
    return new LogHistory(dataDirectory, cache, follower);
  }

  /** Resolves when the older entries have been read. The first call starts reading them, which replays the log. */
  readPast(): Promise<true> {
    this.#past ??= this.#readUpTo(this.#follower.startCollecting().index);
    return this.#past;
  }

  async flushSegment(follower: LogFollower): Promise<void> {
    await flushSegment(this.#cache, follower);
  }

  async #readUpTo(last: number): Promise<true> {
    const dataDirectory = this.#dataDirectory;
    const follower = await readIntoCache(this.#cache, { dataDirectory, last, pause: () => pause(0) });
    await flushSegment(this.#cache, follower, false);
    return true;
  }
}
