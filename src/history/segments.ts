// The segments of the whole history. They come from the log followers, from the cache, or else from the log itself.
import type { CachedSegment } from "./cache/files.ts";
import type { SegmentCache } from "./cache/segment-cache.ts";
import type { LogFollower, MemorySegment } from "./follower.ts";
import { hasEntries, type Segment, type SegmentRange } from "./segment.ts";
import type { LogPosition, Mark } from "./timeline/model.ts";

export type ListedSegment = CachedSegment | MemorySegment;
export type HistoryStart = Pick<CachedSegment, "first" | "wallMin">;

/** Fills the cache from the log and its archive. */
export interface Indexer {
  /** Null until the log has been opened. */
  start(): HistoryStart | null;
  /** The ranges after the start that have turned out to be corrupt or absent. */
  missing(): readonly SegmentRange[];
  /** Adds the segment with this entry to the cache, unless the log lacks the entry. */
  index(index: number): Promise<void>;
  /** Returns the segment that now begins with the range, or null if the log lacks the entries. */
  rebuild(range: SegmentRange): Promise<MemorySegment | null>;
}

/** Both ends are included. */
export interface Period {
  readonly from: LogPosition;
  readonly to: LogPosition;
}

export const LOG_START: LogPosition = { index: 0, wall: 0 };
export const LOG_END: LogPosition = { index: Infinity, wall: Infinity };

export class Segments {
  readonly #cache: SegmentCache;
  readonly #followers: readonly LogFollower[];
  readonly #indexer: Indexer | undefined;

  constructor(cache: SegmentCache, followers: readonly LogFollower[], indexer?: Indexer) {
    this.#cache = cache;
    this.#followers = followers;
    this.#indexer = indexer;
  }

  /** Returns the segments that have been indexed so far, oldest first. */
  list(): readonly ListedSegment[] {
    const open = this.#followers
      .map((each) => each.currentSegment())
      .filter(({ first, last }) => first <= last);
    return [...this.#cache.list(), ...open];
  }

  start(): HistoryStart | undefined {
    const start = this.#indexer?.start();
    // The log of a new cluster has no time until its first event.
    return start && start.wallMin > 0 ? start : this.list().find(hasEvents);
  }

  missing(): readonly SegmentRange[] {
    return this.#indexer?.missing() ?? [];
  }

  /** Returns the segment with the entry. If the log lacks the entry, returns the segment before it. */
  async upTo(index: number): Promise<ListedSegment | undefined> {
    await this.#indexer?.index(index);
    const gap = this.missing().find((range) => contains(range, index));
    return gap === undefined
      ? this.list().findLast(({ first }) => first <= index)
      : await this.upTo(gap.first - 1);
  }

  /** Yields the segments that overlap the period. Indexes the log as far back as the caller reads. */
  async *newestFirst({ from, to }: Period): AsyncGenerator<ListedSegment> {
    let found = await this.upTo(Math.min(to.index, this.#followers.at(-1)?.index ?? 0));
    const byLast = new Map(this.list().map((each) => [each.last, each]));
    while (found !== undefined && found.last >= from.index) {
      const { first, wallMin } = found;
      if (overlaps(found, from.wall, to.wall)) yield found;
      if (first <= from.index) return;
      // Before the start of the period, a segment can overlap it only if a clock was set back.
      found =
        wallMin < from.wall
          ? this.list().findLast((each) => each.first < first && each.wallMax >= from.wall)
          : (byLast.get(first - 1) ?? (await this.upTo(first - 1)));
    }
  }

  /** Returns null if neither the cache nor the log has the entries. */
  async read(found: ListedSegment): Promise<Segment | null> {
    const own = "marks" in found ? found.segment : await this.#cache.read(found);
    const segment = own !== null && hasEntries(own) ? own : (await this.#indexer?.rebuild(found))?.segment;
    // An open segment continues to grow.
    return segment === undefined
      ? null
      : { ...segment, entries: segment.entries.filter(({ index }) => index <= found.last) };
  }

  /** Oldest first. @param part a summary has all changes, but may lack other marks */
  async marks(found: ListedSegment, part: "marks" | "summary"): Promise<readonly Mark[]> {
    return (await this.cachedMarks(found, part)) ?? (await this.#indexer?.rebuild(found))?.marks ?? [];
  }

  /** Returns null instead of reading the log. */
  async cachedMarks(found: ListedSegment, part: "marks" | "summary"): Promise<readonly Mark[] | null> {
    return "marks" in found ? found.marks : await this.#cache.marks(found, part);
  }
}

export function contains({ first, last }: SegmentRange, index: number): boolean {
  return first <= index && index <= last;
}

/** A segment may consist of Raft's internal entries, which have no time. */
export function hasEvents({ wallMax }: ListedSegment): boolean {
  return wallMax > 0;
}

export function overlaps(found: ListedSegment, fromWall: number, toWall: number): boolean {
  return hasEvents(found) && found.wallMax >= fromWall && found.wallMin <= toWall;
}
