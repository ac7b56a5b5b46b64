// Reads the history: the state at any point in time, the events in a range, and the timeline's marks.

import { decodeLogEntry, describeEvent, mentionsAnyId, toWallClockEvent } from "../debugger/index.ts";
import type { Entry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";
import { encodeSnapshot } from "../state/snapshot.ts";
import type { LogFollower, MemorySegment } from "./follower.ts";
import { writesKubernetesObjects } from "./kubernetes-objects.ts";
import { EVENTS_PER_RESPONSE_MAX, SEGMENTS_SEARCHED_MAX } from "./limits.ts";
import { PastStates } from "./past-states.ts";
import type { LocatedSegment, LoggedEntry, Segment } from "./segment.ts";
import type { CachedSegment, SegmentCache } from "./segment-cache.ts";
import type { Mark } from "./timeline/model.ts";

export type PointInTime =
  | { readonly kind: "now" }
  | { readonly kind: "index"; readonly index: number }
  /** Milliseconds since the epoch. Selects the last entry at or before that time. */
  | { readonly kind: "wall"; readonly ms: number };

/** Read it synchronously; do not retain or mutate it. */
export interface StateView {
  readonly state: ClusterState;
  readonly index: number;
  readonly isNow: boolean;
}

export interface FormattedEvent {
  readonly index: number;
  readonly wall: number;
  readonly kind: Event["kind"];
  readonly text: string;
  readonly summary: string | undefined;
}

/** An encoded snapshot and the entries that follow it. */
export interface LogSlice {
  readonly snapshot: Uint8Array;
  readonly entries: readonly Entry[];
}

interface EventSearchResult {
  readonly events: readonly FormattedEvent[];
  readonly searchedFrom: number;
}

/** The event query as applied to one segment. */
interface SegmentEventQuery extends Omit<EventQuery, "about"> {
  /** Only events that mention one of these IDs. */
  readonly ids: ReadonlySet<string> | null;
}

interface EventQuery {
  readonly from: PointInTime;
  readonly to: PointInTime;
  /** Only events that mention this ID, with or without the cluster ID as a prefix. */
  readonly about: string | null;
  /** Event kinds to exclude. */
  readonly without: ReadonlySet<Event["kind"]>;
  readonly limit: number;
  /** The authorization filter. Without it, all events are visible. */
  readonly isVisible?: (event: Event, wall: number) => boolean;
  readonly summarize?: (event: Event) => string;
}

export class HistoryReader {
  readonly #cache: SegmentCache;
  /** Ordered by log position, the newest last. */
  readonly #followers: readonly LogFollower[];
  readonly #past = new PastStates<CachedSegment | MemorySegment>({
    list: () => this.#segments(),
    read: (found) => this.#read(found),
    segmentEvents: () => this.#newest().segmentEvents(),
  });
  #isPreparing = false;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(cache: SegmentCache, followers: readonly LogFollower[]) {
    this.#cache = cache;
    this.#followers = followers;
  }

  now(): StateView {
    const newest = this.#newest();
    return { state: newest.state, index: newest.index, isNow: true };
  }

  /** Returns null if the point in time is before the retained log. @param read must read the state synchronously */
  readState<Value>(point: PointInTime, read: (view: StateView) => Value): Promise<Value | null> {
    const newest = this.#newest();
    if (point.kind === "now" || (point.kind === "index" && point.index >= newest.index))
      return Promise.resolve(read(this.now()));
    return this.#enqueue(async () => {
      const view = await this.#seek(point);
      return view === null ? null : read(view);
    });
  }

  /**
   * Creates checkpoints for the recent past, which make seeks there fast. Resolves at once if another call is at work.
   * @param pause yields to the event loop between two slices
   */
  async prepareRecentPast(pause: () => Promise<unknown>): Promise<void> {
    if (this.#isPreparing) return;
    this.#isPreparing = true;
    try {
      do await pause();
      while (await this.#enqueue(() => this.#past.prepare()));
    } finally {
      this.#isPreparing = false;
    }
  }

  /** Returns the segment that contains the entry, or null if it is not retained. */
  async segmentAt(index: number): Promise<LocatedSegment | null> {
    const found = this.#segments().findLast(({ first }) => first <= index);
    if (found === undefined) return null;
    const segment = await this.#read(found);
    return segment === null ? null : { segment, first: found.first, last: found.last };
  }

  /**
   * Returns the entries after `from`, limited to the newest `eventsMax` events. Null if `from` is before the retained
   * log.
   */
  async slice(from: PointInTime, eventsMax: number): Promise<LogSlice | null> {
    const startIndex = await this.readState(from, ({ index }) => index);
    if (startIndex === null) return null;
    let events = 0;
    const entries: Entry[] = [];
    let first = startIndex;
    for await (const entry of this.#entriesBackTo(startIndex)) {
      const content = decodeLogEntry(entry);
      events += content?.events.length ?? 0;
      first = entry.index - 1;
      if (events > eventsMax) break;
      if (content !== null) entries.push(content);
    }
    const start: PointInTime = events > eventsMax ? { kind: "index", index: first + 1 } : from;
    const snapshot = await this.readState(start, ({ state }) => encodeSnapshot(state));
    return snapshot === null ? null : { snapshot, entries: entries.reverse() };
  }

  /** Returns the oldest segment and the latest state. */
  span(): { readonly first: CachedSegment | MemorySegment; readonly last: StateView } {
    const [oldest] = this.#segments();
    return { first: oldest ?? this.#newest().currentSegment(), last: this.now() };
  }

  /** Yields the marks of each segment that overlaps the wall times. A segment's marks are oldest first. */
  async *marksBySegment(
    from: number,
    to: number,
    order: "oldest-first" | "newest-first",
  ): AsyncGenerator<readonly Mark[]> {
    const segments = this.#segments().filter(({ wallMin, wallMax }) => wallMax >= from && wallMin <= to);
    for (const each of order === "oldest-first" ? segments : segments.reverse())
      yield await this.#marksOf(each);
  }

  /** Returns the events newest first, and the index back to which the log was searched. */
  async events({ about, limit, ...query }: EventQuery): Promise<EventSearchResult> {
    const { from, to } = query;
    const ids = about === null ? null : new Set([about, `${this.now().state.clusterId}-${about}`]);
    const cappedLimit = Math.min(limit, EVENTS_PER_RESPONSE_MAX);
    const found: FormattedEvent[] = [];
    const inRange = [...this.#segments()]
      .reverse()
      .filter(
        (candidate) =>
          !isBefore(candidate.last, candidate.wallMax, from) &&
          !isAfter(candidate.first, candidate.wallMin, to),
      )
      .slice(0, SEGMENTS_SEARCHED_MAX);
    let searchedFrom = inRange[0]?.last ?? 0;
    for (const candidate of inRange) {
      searchedFrom = candidate.first;
      const segment = await this.#read(candidate);
      if (segment !== null) collectEvents(segment, { ...query, ids, limit: cappedLimit }, found);
      const oldest = found.at(-1);
      if (found.length >= cappedLimit && oldest !== undefined)
        return { events: found, searchedFrom: oldest.index };
    }
    return { events: found, searchedFrom };
  }

  /**
   * Yields the entries after the index, newest first. Loads one segment at a time, because the log can be much longer
   * than the range.
   */
  async *#entriesBackTo(startIndex: number): AsyncGenerator<LoggedEntry> {
    for (const candidate of this.#segments().toReversed()) {
      if (candidate.last <= startIndex) return;
      const segment = await this.#read(candidate);
      for (const entry of segment?.entries.toReversed() ?? []) if (entry.index > startIndex) yield entry;
    }
  }

  /** Runs the work after all earlier work, because it shares the cursors. */
  #enqueue<Value>(work: () => Promise<Value>): Promise<Value> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => undefined);
    return result;
  }

  #newest(): LogFollower {
    const newest = this.#followers.at(-1);
    if (newest === undefined) throw new Error("the history reader has no log follower");
    return newest;
  }

  /** Returns the cached and the open segments, oldest first. */
  #segments(): readonly (CachedSegment | MemorySegment)[] {
    const open = this.#followers
      .map((candidate) => candidate.currentSegment())
      .filter(({ segment }) => segment.entries.length > 0);
    return [...this.#cache.list(), ...open].sort((a, b) => a.first - b.first);
  }

  /** Returns null if the segment has been evicted from the cache. */
  async #read(found: CachedSegment | MemorySegment): Promise<Segment | null> {
    return "marks" in found ? copySegment(found.segment) : await this.#cache.read(found);
  }

  async #marksOf(found: CachedSegment | MemorySegment): Promise<readonly Mark[]> {
    return "marks" in found ? found.marks : await this.#cache.marks(found);
  }

  async #seek(point: Exclude<PointInTime, { kind: "now" }>): Promise<StateView | null> {
    const found = this.#segments().findLast((candidate) =>
      point.kind === "index" ? candidate.first <= point.index : candidate.wallMin <= point.ms,
    );
    if (found === undefined) return null;
    const [index, wall] = point.kind === "index" ? [point.index, Infinity] : [Infinity, point.ms];
    const past = await this.#past.seek(found, index, wall);
    return past === null ? null : { ...past, isNow: false };
  }
}

/** Copies an open segment, which continues to grow. */
function copySegment({ anchor, entries }: Segment): Segment {
  return { anchor, entries: [...entries] };
}

function collectEvents(
  { entries }: Segment,
  { from, to, ids, without, limit, isVisible, summarize }: SegmentEventQuery,
  found: FormattedEvent[],
): void {
  for (const entry of [...entries].reverse()) {
    if (found.length >= limit) return;
    const content = decodeLogEntry(entry);
    if (content === null) continue;
    const { wall } = content;
    if (isBefore(entry.index, wall, from) || isAfter(entry.index, wall, to)) continue;
    for (const event of [...content.events].reverse()) {
      if (writesKubernetesObjects(event)) continue;
      if (without.has(event.kind) || (ids !== null && !mentionsAnyId(event, ids))) continue;
      if (isVisible?.(event, wall) === false) continue;
      const wallClockEvent = toWallClockEvent(event, content);
      const [text, summary] = [describeEvent(wallClockEvent), summarize?.(wallClockEvent)];
      found.push({ index: entry.index, wall, kind: event.kind, text, summary });
    }
  }
}

function isBefore(index: number, wall: number, point: PointInTime): boolean {
  if (point.kind === "now") return true;
  return point.kind === "index" ? index < point.index : wall < point.ms;
}

function isAfter(index: number, wall: number, point: PointInTime): boolean {
  if (point.kind === "now") return false;
  return point.kind === "index" ? index > point.index : wall > point.ms;
}
