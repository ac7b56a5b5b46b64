// A state that moves through one history segment. It is reused between queries, because consecutive queries tend to be
// close in time.
import { contentOf, evolveBy } from "../debugger/index.ts";
import type { ClusterState } from "../state/model.ts";
import { copyState } from "./copy-state.ts";
import { anchorOf } from "./follower.ts";
import type { LoggedEntry, Stretch } from "./stretch.ts";

interface Place {
  readonly state: ClusterState;
  /** The position of the next entry to apply. */
  position: number;
}

/**
 * A backward seek is usually followed by more, so a checkpoint is retained this fraction of the segment before the
 * target.
 */
const PART_KEPT_BEHIND = 1 / 8;

export class Cursor {
  /** The log index of the segment's first entry. */
  readonly first: number;
  /** The log index of the last entry in `segment`. */
  last = 0;
  /** The entries so far. An open segment can still grow. */
  stretch: Stretch;
  #here: Place;
  /** An earlier state from which backward seeks replay. Seeks advance a copy of it. */
  #behind: Place | null = null;
  /** Caches the wall times of entries, because the web UI sends several queries for the same point in time. */
  readonly #walls = new Map<number, number>();

  constructor(first: number, stretch: Stretch) {
    this.first = first;
    this.stretch = stretch;
    this.#here = { state: anchorOf(stretch), position: 0 };
  }

  /** Returns the number of entries up to and including the log index. */
  endAt(index: number): number {
    return this.stretch.entries.findLastIndex((entry) => entry.index <= index) + 1;
  }

  /**
   * Returns the position after the last entry at or before the wall time. Wall times are not monotonic: a clock can be
   * set back.
   */
  endBy(ms: number): number {
    return this.stretch.entries.findLastIndex((entry) => this.#wallOf(entry) <= ms) + 1;
  }

  #wallOf(entry: LoggedEntry): number {
    const wall = this.#walls.get(entry.index) ?? contentOf(entry)?.wall ?? Number.POSITIVE_INFINITY;
    this.#walls.set(entry.index, wall);
    return wall;
  }

  /** Read the result synchronously; do not retain or mutate it. @param position the number of entries to apply */
  stateAt(position: number): ClusterState {
    if (position < this.#here.position) this.#here = this.#copyBefore(position);
    this.#move(this.#here, position);
    return this.#here.state;
  }

  #copyBefore(position: number): Place {
    if (this.#behind !== null && this.#behind.position > position) this.#behind = null;
    this.#behind ??= { state: anchorOf(this.stretch), position: 0 };
    const distance = Math.ceil(this.stretch.entries.length * PART_KEPT_BEHIND);
    // Forward seeks may have left the checkpoint far behind.
    this.#move(this.#behind, Math.max(0, position - distance));
    return { state: copyState(this.#behind.state), position: this.#behind.position };
  }

  #move(place: Place, position: number): void {
    for (const entry of this.stretch.entries.slice(place.position, position)) {
      const content = contentOf(entry);
      if (content !== null) evolveBy(place.state, content);
      place.position++;
    }
  }
}
