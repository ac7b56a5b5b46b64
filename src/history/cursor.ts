// A state that moves through consecutive history segments. Checkpoints along their entries let a seek in either
// direction replay only the events since the nearest one.
import { decodeLogEntry } from "../debugger/index.ts";
import { assert } from "../kernel/assert.ts";
import type { ClusterState } from "../state/model.ts";
import { decodeSegmentAnchor } from "./follower.ts";
import { CHECKPOINTS_MAX } from "./limits.ts";
import type { LocatedSegment, LoggedEntry } from "./segment.ts";
import { SharedState } from "./shared-state.ts";

interface Replay {
  readonly shared: SharedState;
  /** The number of entries that have been applied since the cursor's first anchor. */
  position: number;
  /** The log index of the last applied entry. */
  index: number;
}

interface TimedEntry extends LoggedEntry {
  /** Cached, because reading it takes decoding the entry. */
  wall: number | null;
}

export class Cursor {
  /** The log index up to which entries have been appended. */
  last: number;
  /** The entries after the oldest checkpoint. */
  readonly #entries: TimedEntry[] = [];
  #oldest: Replay;
  /** The checkpoints after the oldest one, in log order. They never change. */
  readonly #checkpoints: Replay[] = [];
  /** The replay that adds the checkpoints. Null until one is needed. */
  #head: Replay | null = null;
  /** The state of the latest seek. */
  #current: Replay | null = null;

  constructor(located: LocatedSegment) {
    this.last = located.first - 1;
    const shared = new SharedState(decodeSegmentAnchor(located.segment));
    this.#oldest = { shared, position: 0, index: this.last };
    this.append(located);
  }

  /** The index of the oldest available state. It grows when checkpoints are evicted. */
  get start(): number {
    return this.#oldest.index;
  }

  /** The index up to which checkpoints have been added. */
  get replayed(): number {
    const head = this.#head ?? this.#oldest;
    return this.#entryAfter(head) === undefined ? this.last : head.index;
  }

  /** Adds the entries after `last`. An open segment can be appended again when it has grown. */
  append({ segment, first, last }: LocatedSegment): void {
    assert(first <= this.last + 1, "the segment does not continue the cursor", { first, last: this.last });
    for (const { index, payload } of segment.entries)
      if (index > this.last) this.#entries.push({ index, payload, wall: null });
    this.last = Math.max(this.last, last, this.#entries.at(-1)?.index ?? 0);
  }

  /**
   * Returns the index of the last entry up to `index` whose wall time is at most `wall`, or `start` if there is none.
   * Wall times are not monotonic: a clock can be set back.
   */
  find(index: number, wall: number): number {
    const isAnyTime = wall === Number.POSITIVE_INFINITY;
    const matches = (entry: TimedEntry) => entry.index <= index && (isAnyTime || wallOf(entry) <= wall);
    return this.#entries.findLast(matches)?.index ?? this.start;
  }

  /**
   * Read the result synchronously; do not retain or mutate it.
   * @param index a result of `find`
   * @param spacing the number of events between new checkpoints
   */
  stateAt(index: number, spacing: number): ClusterState {
    // The first seek adds no checkpoints, because a drag of the time slider passes many segments only once.
    if (this.#current !== null && this.#current.index > index)
      while (this.replayed < index) this.advance(spacing);
    const checkpoint = this.#checkpoints.findLast((each) => each.index <= index) ?? this.#oldest;
    if (this.#current === null || this.#current.index > index || this.#current.index < checkpoint.index)
      this.#current = { ...checkpoint, shared: checkpoint.shared.overlay() };
    while (this.#current.index < index) this.#applyNext(this.#current);
    return this.#current.shared.state;
  }

  /** Replays the entry after `replayed`. @returns its number of events */
  advance(spacing: number): number {
    this.#head ??= fork(this.#oldest);
    const events = this.#applyNext(this.#head);
    const previous = this.#checkpoints.at(-1) ?? this.#oldest;
    if (this.#head.shared.state.eventCount - previous.shared.state.eventCount >= spacing)
      this.#addCheckpoint(fork(this.#head));
    return events;
  }

  #addCheckpoint(checkpoint: Replay): void {
    this.#checkpoints.push(checkpoint);
    const next = this.#checkpoints.length < CHECKPOINTS_MAX ? undefined : this.#checkpoints.shift();
    if (next === undefined) return;
    this.#entries.splice(0, next.position - this.#oldest.position);
    this.#oldest = next;
  }

  #applyNext(replay: Replay): number {
    const entry = this.#entryAfter(replay);
    assert(entry !== undefined, "the cursor has no further entry");
    const content = decodeLogEntry(entry);
    entry.wall = content?.wall ?? null;
    if (content !== null) replay.shared.apply(content);
    replay.position += 1;
    replay.index = entry.index;
    return content?.events.length ?? 0;
  }

  #entryAfter({ position }: Replay): TimedEntry | undefined {
    return this.#entries[position - this.#oldest.position];
  }
}

function fork(replay: Replay): Replay {
  return { ...replay, shared: replay.shared.fork() };
}

function wallOf(entry: TimedEntry): number {
  entry.wall ??= decodeLogEntry(entry)?.wall ?? Number.POSITIVE_INFINITY;
  return entry.wall;
}
