// Applies the log entry by entry, holds the latest state, and splits the applied entries into history segments.
import { contentOf } from "../debugger/index.ts";
import { assert } from "../kernel/assert.ts";
import type { Entry } from "../state/codec.ts";
import type { Event } from "../state/events.ts";
import { evolve } from "../state/evolve.ts";
import type { ClusterState } from "../state/model.ts";
import { decodeAnchor, encodeAnchor } from "./anchor.ts";
import { MARKS_PER_STRETCH_MAX, STRETCH_EVENTS_MIN, STRETCH_EVENTS_PER_OBJECT } from "./limits.ts";
import { type Mark, markOf, thinned } from "./marks.ts";
import type { LoggedEntry, Stretch } from "./stretch.ts";

export interface CutStretch {
  readonly stretch: Stretch;
  readonly first: number;
  readonly last: number;
  readonly wallMin: number;
  readonly wallMax: number;
  readonly marks: readonly Mark[];
}

/** The segment to which new entries are appended. */
interface OpenStretch {
  readonly anchor: Uint8Array;
  readonly first: number;
  readonly entries: LoggedEntry[];
  readonly marks: Mark[];
  events: number;
  wallMin: number;
  wallMax: number;
}

export class Follower {
  readonly state: ClusterState;
  /** The index of the last applied entry. */
  index: number;
  readonly #watchers = new Set<(event: Event) => void>();
  readonly #afterwards: ((event: Event) => void)[] = [];
  /** Null until history is requested. */
  #open: OpenStretch | null = null;

  /** @param state the state after the entry at `index`; the follower takes ownership of it */
  constructor(state: ClusterState, index: number) {
    this.state = state;
    this.index = index;
  }

  /** Starts collecting entries into segments. */
  keep(): this {
    this.#open ??= this.#newStretch();
    return this;
  }

  /** @param before called before each event is applied @returns a function that unsubscribes */
  watch(before: (event: Event) => void): () => void {
    this.#watchers.add(before);
    return () => void this.#watchers.delete(before);
  }

  /** @param after called after each event is applied */
  watchAfter(after: (event: Event) => void): void {
    this.#afterwards.push(after);
  }

  /** @throws Error if a newer version wrote the entry */
  take(entry: LoggedEntry): void {
    this.index = entry.index;
    const content = contentOf(entry);
    if (content === null) return;
    const at = { index: entry.index, wall: content.wall };
    for (const event of content.events) {
      for (const before of this.#watchers) before(event);
      const mark = this.#open === null ? null : markOf(event, at, this.state);
      if (mark !== null) this.#open?.marks.push(mark);
      evolve(this.state, event, content.time, content.wall);
      for (const after of this.#afterwards) after(event);
    }
    if (this.#open !== null) note(this.#open, entry, content);
  }

  /** Returns the entries since the last cut. */
  open(): CutStretch {
    const { anchor, first, entries, marks, wallMin, wallMax } = this.#kept();
    return {
      stretch: { anchor, entries },
      first,
      last: this.index,
      wallMin: Math.min(wallMin, this.state.wall),
      wallMax,
      marks,
    };
  }

  isLong(): boolean {
    const events = this.#open?.events ?? 0;
    if (events < STRETCH_EVENTS_MIN) return false;
    const { agents, frameworks } = this.state;
    const objects = [...frameworks.values()].reduce((sum, { tasks }) => sum + tasks.size, agents.size);
    return events >= objects * STRETCH_EVENTS_PER_OBJECT;
  }

  /** Closes the current segment and starts the next one. */
  cut(): CutStretch {
    const open = this.open();
    this.#open = this.#newStretch();
    return { ...open, marks: thinned(open.marks, MARKS_PER_STRETCH_MAX) };
  }

  #kept(): OpenStretch {
    assert(this.#open !== null, "the follower is not collecting history");
    return this.#open;
  }

  #newStretch(): OpenStretch {
    return {
      anchor: encodeAnchor(this.state),
      first: this.index + 1,
      entries: [],
      marks: [],
      events: 0,
      wallMin: Number.POSITIVE_INFINITY,
      wallMax: 0,
    };
  }
}

function note(open: OpenStretch, entry: LoggedEntry, { wall, events }: Entry): void {
  open.entries.push(entry);
  open.events += events.length;
  open.wallMin = Math.min(open.wallMin, wall);
  open.wallMax = Math.max(open.wallMax, wall);
}

/** Decodes the state before the segment's first entry. */
export function anchorOf({ anchor }: Stretch): ClusterState {
  return decodeAnchor(anchor);
}
