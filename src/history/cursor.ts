// A state that moves through one history segment. It is reused between queries, because consecutive queries tend to be
// close in time.
import { applyEntry, decodeLogEntry } from "../debugger/index.ts";
import type { ClusterState } from "../state/model.ts";
import { copyState } from "./copy-state.ts";
import { decodeSegmentAnchor } from "./follower.ts";
import type { LoggedEntry, Segment } from "./segment.ts";

interface ReplayPosition {
  readonly state: ClusterState;
  /** The position of the next entry to apply. */
  position: number;
}

/**
 * A backward seek is usually followed by more, so a checkpoint is retained this fraction of the segment before the
 * target.
 */
const CHECKPOINT_DISTANCE = 1 / 8;

export class Cursor {
  /** The log index of the segment's first entry. */
  readonly first: number;
  /** The log index of the last entry in `segment`. */
  last = 0;
  /** The entries so far. An open segment can still grow. */
  segment: Segment;
  #current: ReplayPosition;
  /** An earlier state from which backward seeks replay. Seeks advance a copy of it. */
  #checkpoint: ReplayPosition | null = null;
  /** Caches the wall times of entries, because the web UI sends several queries for the same point in time. */
  readonly #walls = new Map<number, number>();

  constructor(first: number, segment: Segment) {
    this.first = first;
    this.segment = segment;
    this.#current = { state: decodeSegmentAnchor(segment), position: 0 };
  }

  /** Returns the number of entries up to and including the log index. */
  positionAtIndex(index: number): number {
    return this.segment.entries.findLastIndex((entry) => entry.index <= index) + 1;
  }

  /**
   * Returns the position after the last entry at or before the wall time. Wall times are not monotonic: a clock can be
   * set back.
   */
  positionAtTime(ms: number): number {
    return this.segment.entries.findLastIndex((entry) => this.#wallOf(entry) <= ms) + 1;
  }

  #wallOf(entry: LoggedEntry): number {
    const wall = this.#walls.get(entry.index) ?? decodeLogEntry(entry)?.wall ?? Number.POSITIVE_INFINITY;
    this.#walls.set(entry.index, wall);
    return wall;
  }

  /** Read the result synchronously; do not retain or mutate it. @param position the number of entries to apply */
  stateAt(position: number): ClusterState {
    if (position < this.#current.position) this.#current = this.#copyBefore(position);
    this.#advance(this.#current, position);
    return this.#current.state;
  }

  #copyBefore(position: number): ReplayPosition {
    if (this.#checkpoint !== null && this.#checkpoint.position > position) this.#checkpoint = null;
    this.#checkpoint ??= { state: decodeSegmentAnchor(this.segment), position: 0 };
    const distance = Math.ceil(this.segment.entries.length * CHECKPOINT_DISTANCE);
    // Forward seeks may have left the checkpoint far behind.
    this.#advance(this.#checkpoint, Math.max(0, position - distance));
    return { state: copyState(this.#checkpoint.state), position: this.#checkpoint.position };
  }

  #advance(replay: ReplayPosition, position: number): void {
    for (const entry of this.segment.entries.slice(replay.position, position)) {
      const content = decodeLogEntry(entry);
      if (content !== null) applyEntry(replay.state, content);
      replay.position++;
    }
  }
}
