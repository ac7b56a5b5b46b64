// Reads a log directory into the history's segment cache, resuming after the cached segments.
import {
  type CachedSegment,
  decodeSegmentAnchor,
  LogFollower,
  type LoggedEntry,
  type SegmentCache,
} from "../../history/index.ts";
import type { LogEntry } from "../../log/index.ts";
import { createClusterState } from "../../state/snapshot.ts";
import { type Damage, entriesFrom, oldestKnownState, stateBefore } from "./log-dir.ts";

/** The work between two yields to the event loop. Bytes count too, because one entry can hold thousands of events. */
const ENTRIES_PER_SLICE = 200;
const BYTES_PER_SLICE = 256 * 1024;

export interface ReadIntoCacheOptions {
  readonly dataDirectory: string;
  /** The last entry to read. Defaults to the end of the log. */
  readonly last?: number;
  /**
   * Yields to the event loop. Rejects if the read was canceled.
   * @param index the last entry read
   */
  readonly pause: (index: number) => Promise<void>;
  readonly onDamage?: (damage: Damage) => void;
}

interface StartPoint {
  readonly follower: LogFollower;
  readonly entries: AsyncIterable<LogEntry>;
}

/** @returns a follower with the final state; its current segment is not cached yet */
export async function readIntoCache(
  cache: SegmentCache,
  options: ReadIntoCacheOptions,
): Promise<LogFollower> {
  const { dataDirectory, last = Number.POSITIVE_INFINITY, pause } = options;
  const { follower: initial, entries } = (await resume(cache, options)) ?? (await startFromOldest(options));
  let follower = initial;
  let slice = { entries: 0, bytes: 0 };
  for await (const entry of entries) {
    if (entry.index > last) break;
    if (entry.index <= follower.index) continue;
    if (entry.index > follower.index + 1) {
      // The entries in between are corrupt, so the history restarts at the next snapshot.
      const { index } = follower;
      await removeAll(
        cache,
        cache.list().filter((each) => each.last <= index),
      );
      follower = await oldestFollower(dataDirectory, entry.index);
      if (entry.index <= follower.index) continue;
    }
    follower.apply(entry);
    if (follower.isSegmentFull()) await flushSegment(cache, follower);
    slice.entries += 1;
    slice.bytes += entry.payload.length;
    if (slice.entries < ENTRIES_PER_SLICE && slice.bytes < BYTES_PER_SLICE) continue;
    slice = { entries: 0, bytes: 0 };
    await pause(entry.index);
  }
  return follower;
}

/** Moves the follower's current segment to the cache. */
export async function flushSegment(
  cache: SegmentCache,
  follower: LogFollower,
  continues = true,
): Promise<void> {
  const { segment, marks, ...location } = follower.cut(continues);
  if (segment.entries.length > 0) await cache.add(segment, location, marks);
}

/**
 * Resumes after the cached segments. If they do not match the log, as after a recovery, removes them and returns null.
 */
async function resume(
  cache: SegmentCache,
  { dataDirectory, last, onDamage }: ReadIntoCacheOptions,
): Promise<StartPoint | null> {
  const cached = [...cache.list()];
  const newest = cached.at(-1);
  const cachedEnd =
    newest === undefined || newest.last > (last ?? newest.last) ? null : await endOf(cache, newest);
  if (cachedEnd !== null) {
    const entries = entriesFrom(dataDirectory, cachedEnd.end.index, onDamage);
    const { value: first } = await entries.next();
    if (first !== undefined && isSame(first, cachedEnd.end)) return { follower: cachedEnd.follower, entries };
    await entries.return(undefined);
  }
  await removeAll(cache, cached);
  return null;
}

/** Returns a segment's last entry and a follower positioned after it, or null if the segment is unreadable. */
async function endOf(
  cache: SegmentCache,
  location: CachedSegment,
): Promise<{ readonly follower: LogFollower; readonly end: LoggedEntry } | null> {
  const segment = await cache.read(location);
  const end = segment?.entries.at(-1);
  if (segment === null || end === undefined) return null;
  try {
    const follower = new LogFollower(decodeSegmentAnchor(segment), location.first - 1);
    for (const entry of segment.entries) follower.apply(entry);
    return { follower: follower.startCollecting(), end };
  } catch {
    return null;
  }
}

function isSame(a: LoggedEntry, b: LoggedEntry): boolean {
  return a.index === b.index && Buffer.compare(a.payload, b.payload) === 0;
}

async function startFromOldest({ dataDirectory, onDamage }: ReadIntoCacheOptions): Promise<StartPoint> {
  const follower = await oldestFollower(dataDirectory);
  return { follower, entries: entriesFrom(dataDirectory, follower.index + 1, onDamage) };
}

/** @param from ignore the entries before this one */
async function oldestFollower(dataDirectory: string, from?: number): Promise<LogFollower> {
  const start = await oldestKnownState(dataDirectory, from);
  const state = start === 0 ? createClusterState() : await stateBefore(dataDirectory, start + 1);
  return new LogFollower(state, start).startCollecting();
}

async function removeAll(cache: SegmentCache, segments: readonly CachedSegment[]): Promise<void> {
  for (const each of segments) await cache.remove(each);
}
