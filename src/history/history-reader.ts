// Reads the history: the state at any point in time, and the events in a range.

import { decodeLogEntry, describeEvent, mentionsAnyId, toWallClockEvent } from "../debugger/index.ts";
import type { Entry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import type { ClusterState } from "../state/model.ts";
import { encodeSnapshot } from "../state/snapshot.ts";
import type { SegmentCache } from "./cache/segment-cache.ts";
import type { LogFollower } from "./follower.ts";
import { writesKubernetesObjects } from "./kubernetes-objects.ts";
import { EVENTS_PER_RESPONSE_MAX, SEGMENTS_SEARCHED_MAX } from "./limits.ts";
import { PastStates } from "./past-states.ts";
import type { LocatedSegment, LoggedEntry, Segment } from "./segment.ts";
import {
  contains,
  type HistoryStart,
  type Indexer,
  type ListedSegment,
  LOG_END,
  LOG_START,
  Segments,
} from "./segments.ts";
import type { LogPosition } from "./timeline/model.ts";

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

export interface EventSearchResult {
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
  readonly segments: Segments;
  /** Ordered by log position, the newest last. */
  readonly #followers: readonly LogFollower[];
  readonly #past = new PastStates<ListedSegment>({
    list: () => this.segments.list(),
    read: (found) => this.segments.read(found),
    segmentEvents: () => this.#newest().segmentEvents(),
  });
  #isPreparing = false;
  #hasReadPast = false;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(cache: SegmentCache, followers: readonly LogFollower[], indexer?: Indexer) {
    this.segments = new Segments(cache, followers, indexer);
    this.#followers = followers;
  }

  now(): StateView {
    const newest = this.#newest();
    return { state: newest.state, index: newest.index, isNow: true };
  }

  /**
   * Returns null if the point in time is not in the retained log. Only `isBrowsing` enables `prepareRecentPast`.
   * @param read must read the state synchronously
   */
  async readState<Value>(
    point: PointInTime,
    read: (view: StateView) => Value,
    { isBrowsing = true } = {},
  ): Promise<Value | null> {
    const newest = this.#newest();
    if (point.kind === "now" || (point.kind === "index" && point.index >= newest.index))
      return read(this.now());
    const { index, wall } = positionOf(point, LOG_END);
    const found = await (point.kind === "index" ? this.#withEntry(index) : this.#withTime(wall));
    if (found === undefined) return null;
    this.#hasReadPast ||= isBrowsing;
    return await this.#enqueue(async () => {
      const past = await this.#past.seek(found, index, wall);
      return past === null ? null : read({ ...past, isNow: false });
    });
  }

  /**
   * Creates checkpoints for the recent past, which make seeks there fast. Resolves at once if another call is at work.
   * They need another copy of the state, so it does nothing until a past state has been read.
   * @param pause yields to the event loop between two slices
   */
  async prepareRecentPast(pause: () => Promise<unknown>): Promise<void> {
    if (this.#isPreparing || !this.#hasReadPast) return;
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
    const found = await this.#withEntry(index);
    if (found === undefined) return null;
    const segment = await this.segments.read(found);
    return segment === null ? null : { segment, first: found.first, last: found.last };
  }

  /**
   * Returns the entries after `from`, limited to the newest `eventsMax` events. Null if the log lacks some
   * of them.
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
    if (this.segments.missing().some(({ last }) => last > (events > eventsMax ? first : startIndex)))
      return null;
    const start: PointInTime = events > eventsMax ? { kind: "index", index: first + 1 } : from;
    const snapshot = await this.readState(start, ({ state }) => encodeSnapshot(state));
    return snapshot === null ? null : { snapshot, entries: entries.reverse() };
  }

  /** Returns the start of the history and the latest state. */
  span(): { readonly first: HistoryStart; readonly last: StateView } {
    return { first: this.segments.start() ?? this.#newest().currentSegment(), last: this.now() };
  }

  /** Returns the events newest first, and the index back to which the log was searched. */
  async events({ about, limit, ...query }: EventQuery): Promise<EventSearchResult> {
    const { from, to } = query;
    const ids = about === null ? null : new Set([about, `${this.now().state.clusterId}-${about}`]);
    const cappedLimit = Math.min(limit, EVENTS_PER_RESPONSE_MAX);
    const found: FormattedEvent[] = [];
    const period = { from: positionOf(from, LOG_START), to: positionOf(to, LOG_END) };
    let [searchedFrom, searched] = [0, 0];
    for await (const candidate of this.segments.newestFirst(period)) {
      searchedFrom = candidate.first;
      const segment = await this.segments.read(candidate);
      if (segment !== null) collectEvents(segment, { ...query, ids, limit: cappedLimit }, found);
      const oldest = found.at(-1);
      if (found.length >= cappedLimit && oldest !== undefined)
        return { events: found, searchedFrom: oldest.index };
      if (++searched === SEGMENTS_SEARCHED_MAX) break;
    }
    return { events: found, searchedFrom };
  }

  /**
   * Yields the entries after the index, newest first. Loads one segment at a time, because the log can be much longer
   * than the range.
   */
  async *#entriesBackTo(startIndex: number): AsyncGenerator<LoggedEntry> {
    const period = { from: { index: startIndex + 1, wall: 0 }, to: LOG_END };
    for await (const candidate of this.segments.newestFirst(period)) {
      const segment = await this.segments.read(candidate);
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

  async #withEntry(index: number): Promise<ListedSegment | undefined> {
    const found = await this.segments.upTo(index);
    return this.#isMissing(index) ? undefined : found;
  }

  async #withTime(wall: number): Promise<ListedSegment | undefined> {
    for await (const found of this.segments.newestFirst({ from: LOG_START, to: { ...LOG_END, wall } }))
      return wall > found.wallMax && this.#isMissing(found.last + 1) ? undefined : found;
    return undefined;
  }

  #isMissing(index: number): boolean {
    return this.segments.missing().some((range) => contains(range, index));
  }
}

/** @param open supplies the coordinate that the point does not have */
function positionOf(point: PointInTime, open: LogPosition): LogPosition {
  if (point.kind === "now") return LOG_END;
  return point.kind === "index" ? { ...open, index: point.index } : { ...open, wall: point.ms };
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
