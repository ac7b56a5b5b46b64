// The debugger's interface to a log: fast access to the state at any index, and iteration by segment.
import type { Entry } from "../../state/codec.ts";
import type { ClusterState } from "../../state/model.ts";
import type { TaskNameMatcher } from "./tables.ts";

export interface DebugLog {
  /** The state is available after every entry from `first` to `last`. Index 0 is the empty state. */
  readonly first: number;
  readonly last: number;
  readonly matchTaskName: TaskNameMatcher;
  /** @param read must be synchronous, and must not retain or mutate the state */
  readState<Value>(index: number, read: (state: ClusterState) => Value): Promise<Value>;
  /** Returns the segment that contains the entry. Requires `first < index <= last`. */
  segmentAt(index: number): Promise<DebugSegment>;
  /** Yields to the event loop. Rejects if the user has canceled. */
  pause(): Promise<void>;
}

/** A contiguous range of log entries. */
export interface DebugSegment {
  readonly first: number;
  readonly last: number;
  /** Returns a new, mutable copy of the state before the first entry. */
  start(): ClusterState;
  /** The entries in log order, without Raft's internal ones. */
  entries(): Iterable<IndexedEntry>;
}

export interface IndexedEntry {
  readonly index: number;
  readonly content: Entry;
}

/** Yields the entries after `index`, in log order. */
export async function* entriesAfter(log: DebugLog, index: number): AsyncGenerator<IndexedEntry> {
  for await (const segment of segmentsFrom(log, index + 1, 1))
    for (const entry of segment.entries()) if (entry.index > index) yield entry;
}

/** Yields the entry at `index` and all earlier ones, newest first. */
export async function* entriesUpTo(log: DebugLog, index: number): AsyncGenerator<IndexedEntry> {
  for await (const segment of segmentsFrom(log, index, -1)) {
    const entries = [...segment.entries()].filter((entry) => entry.index <= index);
    yield* entries.reverse();
  }
}

/** Yields the segment that contains `index`, then the later ones (direction 1) or the earlier ones (-1). */
export async function* segmentsFrom(
  log: DebugLog,
  index: number,
  direction: 1 | -1,
): AsyncGenerator<DebugSegment> {
  for (let next = index; next > log.first && next <= log.last;) {
    await log.pause();
    const segment = await log.segmentAt(next);
    // The log can end with Raft's internal entries, which belong to no segment.
    if (direction === 1 && segment.last < next) return;
    yield segment;
    next = direction === 1 ? segment.last + 1 : segment.first - 1;
  }
}
