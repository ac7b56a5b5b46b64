// Builds any segment of the history from a log directory, by a replay from the nearest snapshot or cached segment.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type CachedSegment,
  contains,
  type HistoryStart,
  hasEvents,
  type Indexer,
  LogFollower,
  type MemorySegment,
  type SegmentCache,
  type SegmentRange,
} from "../../history/index.ts";
import { maxOf, minOf, partition } from "../../kernel/lists.ts";
import { createSerialQueue } from "../../log/index.ts";
import {
  flushSegment,
  followerAfter,
  inSlices,
  isSameEntry,
  type ReadIntoCacheOptions,
  removeAll,
} from "./history-cache.ts";
import {
  decodeLogEntry,
  entriesBetween,
  logRecords,
  newestStateBefore,
  oldestKnownState,
  snapshotPoints,
} from "./log-dir.ts";

/** A read can miss a file that is being archived, or a committed entry that is not on this master's disk yet. */
const ATTEMPTS_MAX = 3;
const RETRY_MS = 100;

interface IndexerOptions extends Pick<ReadIntoCacheOptions, "dataDirectory" | "pause"> {
  /** Called when the start of the history has been found, or has moved. */
  readonly onStart?: (start: HistoryStart) => Promise<void>;
  /** Called after each replay. */
  readonly onIdle?: () => void;
  /** Called before a segment is rebuilt for a reader. */
  readonly onRebuild?: () => Promise<void>;
  /** See `LogFollower.skipsLargeStates`. It applies to segments that are indexed for the first time. */
  readonly skipsLargeStates?: () => boolean;
}

/** Until `open` is called, it only rebuilds the segments that the cache lists. */
export class LogIndexer implements Indexer {
  readonly #cache: SegmentCache;
  readonly #options: IndexerOptions;
  /** Replays take turns, because each holds a copy of the state. */
  readonly #enqueue = createSerialQueue();
  #start: HistoryStart | null = null;
  /** The entries after this one come from a log follower. */
  #last = 0;
  readonly #missing: SegmentRange[] = [];
  #snapshots: readonly number[] | null = null;

  constructor(cache: SegmentCache, options: IndexerOptions) {
    this.#cache = cache;
    this.#options = options;
  }

  /** Discards the cache if it is of another log, as after a recovery. Call it before the follower adds a segment. */
  open(last: number): Promise<void> {
    const cached = this.#cache.list();
    this.#last = last;
    return this.#enqueue(async () => {
      const newest = cached.findLast(hasEvents);
      const matched = newest && newest.last <= last ? await this.#matchedEnd(newest) : 0;
      await removeAll(
        this.#cache,
        cached.filter(({ first }) => first > matched),
      );
      await this.#refresh();
    });
  }

  start(): HistoryStart | null {
    return this.#start;
  }

  missing(): readonly SegmentRange[] {
    return this.#missing.filter(({ last }) => last >= (this.#start?.first ?? 0));
  }

  /** Follows the archive, which deletes its oldest files. */
  refresh(): Promise<void> {
    return this.#enqueue(() => this.#refresh());
  }

  /** Returns the newest entry that remains to be indexed. */
  newestUnindexed(): number | undefined {
    let index = this.#last;
    for (const range of this.#known().sort((a, b) => b.first - a.first))
      if (contains(range, index)) index = range.first - 1;
    return this.#isUnindexed(index) ? index : undefined;
  }

  async index(index: number): Promise<void> {
    if (!this.#isUnindexed(index)) return;
    await this.#enqueue(async () => {
      for (let attempt = 0; attempt < ATTEMPTS_MAX && this.#isUnindexed(index); attempt++) {
        if (attempt > 0) await sleep(RETRY_MS);
        await this.#refresh();
        if (this.#isUnindexed(index)) await this.#replay(this.#gapAround(index), "new");
      }
      if (this.#isUnindexed(index)) this.#missing.push(this.#gapAround(index));
    });
  }

  async rebuild(range: SegmentRange): Promise<MemorySegment | null> {
    await this.#options.onRebuild?.();
    return await this.#enqueue(async () => {
      await this.#refresh();
      const cached = this.#cache
        .list()
        .find(({ first, last }) => first === range.first && last >= range.last);
      if (cached === undefined) return null;
      // An earlier replay may have passed the segment while this one waited.
      const [segment, marks] = [await this.#cache.read(cached), await this.#cache.marks(cached, "marks")];
      if (segment !== null && marks !== null) return { ...cached, segment, marks };
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        if (attempt > 0) await sleep(RETRY_MS);
        const rebuilt = await this.#replay(cached, "listed");
        if (rebuilt !== null) return rebuilt;
      }
      this.#missing.push({ first: cached.first, last: cached.last });
      await this.#cache.remove(cached);
      return null;
    });
  }

  /** Returns the segment's last entry if the log has the same, and otherwise 0. Without its entries, it compares the time. */
  async #matchedEnd(cached: CachedSegment): Promise<number> {
    const end = (await this.#cache.read(cached))?.entries.at(-1);
    const index = end?.index ?? cached.last;
    for await (const entry of entriesBetween(this.#options.dataDirectory, index, index))
      if (end ? isSameEntry(end, entry) : decodeLogEntry(entry)?.wall === cached.wallMax) return index;
    return 0;
  }

  /** The unindexed entries around this one, as far as the nearest snapshots. */
  #gapAround(index: number): SegmentRange {
    const ends = this.#known().flatMap(({ first, last }) => [first - 1, last]);
    const [before, after] = partition(ends.concat(this.#snapshots ?? []), (end) => end < index);
    return { first: maxOf(before, (this.#start?.first ?? 1) - 1) + 1, last: minOf(after, this.#last) };
  }

  #known(): SegmentRange[] {
    return [...this.#cache.list(), ...this.#missing];
  }

  #isUnindexed(index: number): boolean {
    const isInLog = index >= (this.#start?.first ?? 1) && index <= this.#last;
    return isInLog && !this.#known().some((range) => contains(range, index));
  }

  async #refresh(): Promise<void> {
    if (this.#last === 0) return;
    const { dataDirectory, onStart } = this.#options;
    const snapshots = (await snapshotPoints(dataDirectory)).map(({ index }) => index);
    if (this.#snapshots === null || snapshots[0] !== this.#snapshots[0]) {
      this.#last = Math.max(this.#last, this.#cache.list().at(-1)?.last ?? 0);
      this.#start = await findStart(this.#cache, dataDirectory, this.#last);
      await onStart?.(this.#start);
    }
    this.#snapshots = snapshots;
  }

  /**
   * Also rebuilds the listed segments on its way to the range, because a reader that goes back needs them next.
   * @returns the range's last segment, or null if the log lacks some entries
   */
  async #replay({ first, last }: SegmentRange, kind: "new" | "listed"): Promise<MemorySegment | null> {
    const { dataDirectory, pause } = this.#options;
    const follower = await this.#followerBefore(first);
    follower.skipsLargeStates = kind === "new" && this.#options.skipsLargeStates?.() === true;
    const ends = new Map(this.#cache.list().map((each) => [each.first, each.last])).set(first, last);
    let end: number | undefined;
    try {
      for await (const entry of inSlices(entriesBetween(dataDirectory, follower.index + 1, last), pause)) {
        end ??= ends.get(entry.index);
        if (end !== undefined) follower.startCollecting();
        follower.apply(entry);
        if (entry.index === last) return await flushSegment(this.#cache, follower, false);
        if (entry.index === end) {
          await flushSegment(this.#cache, follower, false);
          end = undefined;
        } else if (kind === "new" && end === last && follower.isSegmentFull())
          await flushSegment(this.#cache, follower);
      }
    } finally {
      this.#options.onIdle?.();
    }
    if (kind === "new" && end === last) await flushSegment(this.#cache, follower, false);
    return null;
  }

  async #followerBefore(first: number): Promise<LogFollower> {
    const previous = this.#cache.list().find(({ last }) => last === first - 1);
    const resumed = previous === undefined ? null : await followerAfter(this.#cache, previous);
    if (resumed !== null) return resumed;
    const { snapshot, state } = await newestStateBefore(this.#options.dataDirectory, first);
    if (!state.ok) throw new Error(state.error.message);
    return new LogFollower(state.value, snapshot?.index ?? 0);
  }
}

/** Segments from before the log's start stay until their entries are evicted. Removes the others. */
async function findStart(cache: SegmentCache, dataDirectory: string, last: number): Promise<HistoryStart> {
  let first = Math.min(await oldestKnownState(dataDirectory), last) + 1;
  for (const each of cache.list().toReversed()) {
    if (each.first >= first) continue;
    if (each.last >= first - 1 && cache.isOnDisk(each, "entries")) first = each.first;
    else await cache.remove(each);
  }
  const [oldest] = cache.list();
  const isCached = oldest?.first === first && hasEvents(oldest);
  return { first, wallMin: isCached ? oldest.wallMin : await wallFrom(dataDirectory, first) };
}

/** Returns the time of the first event from the entry on, or else that of the state before it. */
async function wallFrom(dataDirectory: string, first: number): Promise<number> {
  for await (const record of logRecords(dataDirectory, first)) {
    const content =
      record.kind === "entry" && record.entry.index >= first ? decodeLogEntry(record.entry) : null;
    if (content !== null) return content.wall;
  }
  const { state } = await newestStateBefore(dataDirectory, first);
  return state.ok ? state.value.wall : 0;
}
