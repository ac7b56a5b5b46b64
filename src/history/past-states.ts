// Restores past states with two cursors. One covers the newest segments and can be prepared before the first seek. The
// other covers the last segment that was visited outside that range. Calls must not overlap.
import type { ClusterState } from "../state/model.ts";
import { Cursor } from "./cursor.ts";
import { CHECKPOINTS_MAX, CHECKPOINTS_PER_SEGMENT } from "./limits.ts";
import type { LocatedSegment, Segment, SegmentRange } from "./segment.ts";

export interface SegmentSource<Range extends SegmentRange> {
  /** Oldest first. */
  list(): readonly Range[];
  /** Returns null if the segment has been evicted. */
  read(range: Range): Promise<Segment | null>;
  /** The number of events in a full segment, at the cluster's current size. */
  segmentEvents(): number;
}

interface PastState {
  readonly state: ClusterState;
  readonly index: number;
}

/** The work of one `prepare` call, about 10 ms. */
const EVENTS_PER_SLICE = 2_000;
/** Estimates the number of events in a segment without decoding it. */
const BYTES_PER_EVENT = 150;
/** The recent cursor starts over if it is further behind, because it would evict all that it replays on the way. */
const SEGMENTS_BEHIND_MAX = CHECKPOINTS_MAX / CHECKPOINTS_PER_SEGMENT + 1;

export class PastStates<Range extends SegmentRange> {
  readonly #source: SegmentSource<Range>;
  #recent: Cursor | null = null;
  #visited: Cursor | null = null;

  constructor(source: SegmentSource<Range>) {
    this.#source = source;
  }

  /**
   * Returns the state after the segment's last entry up to `index` and `wall`, or null if the segment has been evicted.
   * Read it synchronously; do not retain or mutate it.
   */
  async seek(range: Range, index: number, wall: number): Promise<PastState | null> {
    const last = Math.min(index, range.last);
    for (const cursor of [this.#recent, this.#visited]) {
      if (cursor === null || cursor.replayed < range.first - 1 || cursor.start > last) continue;
      if (cursor === this.#visited && cursor.start !== range.first - 1) continue;
      if (cursor.last < range.last && !(await this.#append(cursor, range))) return null;
      const found = cursor.find(last, wall);
      // Otherwise the entry may be in the part of the segment that the cursor has evicted.
      if (found > cursor.start || cursor.start < range.first) return this.#stateAt(cursor, found, range);
    }
    // States can be large, so the old cursor is released before another segment is loaded.
    this.#visited = null;
    const located = await this.#locate(range);
    if (located === null) return null;
    this.#visited = new Cursor(located);
    return this.#stateAt(this.#visited, this.#visited.find(last, wall), range);
  }

  /** Does a slice of the work that creates checkpoints up to the end of the log. @returns whether there is more */
  async prepare(): Promise<boolean> {
    const cursor = this.#recent;
    if (cursor === null) return await this.#openRecent();
    if (cursor.replayed < cursor.last) {
      const spacing = this.#spacing();
      for (let events = 0; events < EVENTS_PER_SLICE && cursor.replayed < cursor.last;)
        events += cursor.advance(spacing);
      return true;
    }
    const ahead = this.#source.list().filter(({ last }) => last > cursor.last);
    const [next] = ahead;
    if (next === undefined) return false;
    const canContinue = next.first <= cursor.last + 1 && ahead.length <= SEGMENTS_BEHIND_MAX;
    if (!canContinue || !(await this.#append(cursor, next))) this.#recent = null;
    return true;
  }

  /** Loads the newest consecutive segments, about as many as the checkpoints can cover. */
  async #openRecent(): Promise<boolean> {
    const segments: LocatedSegment[] = [];
    let bytesLeft = CHECKPOINTS_MAX * this.#spacing() * BYTES_PER_EVENT;
    for (const range of this.#source.list().toReversed()) {
      if (bytesLeft <= 0 || range.last + 1 < (segments[0]?.first ?? 0)) break;
      const located = await this.#locate(range);
      if (located === null) break;
      segments.unshift(located);
      for (const { payload } of located.segment.entries) bytesLeft -= payload.length;
    }
    const [oldest, ...later] = segments;
    if (oldest === undefined) return false;
    this.#recent = new Cursor(oldest);
    for (const located of later) this.#recent.append(located);
    return true;
  }

  async #append(cursor: Cursor, range: Range): Promise<boolean> {
    const located = await this.#locate(range);
    if (located !== null) cursor.append(located);
    return located !== null;
  }

  async #locate(range: Range): Promise<LocatedSegment | null> {
    const segment = await this.#source.read(range);
    return segment === null ? null : { segment, first: range.first, last: range.last };
  }

  #stateAt(cursor: Cursor, index: number, { first }: Range): PastState {
    return { state: cursor.stateAt(index, this.#spacing()), index: Math.max(index, first - 1) };
  }

  #spacing(): number {
    return this.#source.segmentEvents() / CHECKPOINTS_PER_SEGMENT;
  }
}
