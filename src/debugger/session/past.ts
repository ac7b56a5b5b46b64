// The debugger's interface to a log: fast access to the state at any index, and iteration by segment.
import type { Entry } from "../../state/codec.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamesTask } from "./tables.ts";

export interface Past {
  /** The state is available after every entry from `first` to `last`. Index 0 is the empty state. */
  readonly first: number;
  readonly last: number;
  readonly namesTask: NamesTask;
  /** @param read must be synchronous, and must not retain or mutate the state */
  look<Answer>(index: number, read: (state: ClusterState) => Answer): Promise<Answer>;
  /** Returns the segment that contains the entry. Requires `first < index <= last`. */
  part(index: number): Promise<Part>;
  /** Yields to the event loop. Rejects if the user has canceled. */
  pause(): Promise<void>;
}

/** A contiguous range of log entries. */
export interface Part {
  readonly first: number;
  readonly last: number;
  /** Returns a new, mutable copy of the state before the first entry. */
  start(): ClusterState;
  /** The entries in log order, without Raft's internal ones. */
  entries(): Iterable<PastEntry>;
}

export interface PastEntry {
  readonly index: number;
  readonly content: Entry;
}

/** Yields the entries after `index`, in log order. */
export async function* entriesAfter(past: Past, index: number): AsyncGenerator<PastEntry> {
  for await (const part of partsFrom(past, index + 1, 1))
    for (const entry of part.entries()) if (entry.index > index) yield entry;
}

/** Yields the entry at `index` and all earlier ones, newest first. */
export async function* entriesUpTo(past: Past, index: number): AsyncGenerator<PastEntry> {
  for await (const part of partsFrom(past, index, -1)) {
    const entries = [...part.entries()].filter((entry) => entry.index <= index);
    yield* entries.reverse();
  }
}

/** Yields the segment that contains `index`, then the later ones (direction 1) or the earlier ones (-1). */
export async function* partsFrom(past: Past, index: number, direction: 1 | -1): AsyncGenerator<Part> {
  for (let next = index; next > past.first && next <= past.last; ) {
    await past.pause();
    const part = await past.part(next);
    // The log can end with Raft's internal entries, which belong to no segment.
    if (direction === 1 && part.last < next) return;
    yield part;
    next = direction === 1 ? part.last + 1 : part.first - 1;
  }
}
