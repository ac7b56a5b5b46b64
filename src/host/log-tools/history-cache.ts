// Reads a log directory into the history's segment cache, resuming after the cached segments.
import { isDeepStrictEqual } from "node:util";
import {
  type CachedSegment,
  decodeSegmentAnchor,
  LogFollower,
  type LoggedEntry,
  type MemorySegment,
  type SegmentCache,
  withoutKubernetesObjects,
} from "../../history/index.ts";
import type { LogEntry } from "../../log/index.ts";
import { createClusterState } from "../../state/snapshot.ts";
import { type Damage, decodeLogEntry, entriesFrom, oldestKnownState, stateBefore } from "./log-dir.ts";

/** The work between two yields to the event loop. Bytes count too, because one entry can hold thousands of events. */
const ENTRIES_PER_SLICE = 200;
const BYTES_PER_SLICE = 256 * 1024;

export interface ReadIntoCacheOptions {
  readonly dataDirectory: string;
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
  const { dataDirectory, pause } = options;
  const { follower: initial, entries } = (await resume(cache, options)) ?? (await startFromOldest(options));
  let follower = initial;
  for await (const entry of inSlices(entries, pause)) {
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
  }
  return follower;
}

/** Calls `pause` between slices of the entries. */
export async function* inSlices(
  entries: AsyncIterable<LogEntry>,
  pause: ReadIntoCacheOptions["pause"],
): AsyncGenerator<LogEntry> {
  let slice = { entries: 0, bytes: 0 };
  for await (const entry of entries) {
    yield entry;
    slice.entries += 1;
    slice.bytes += entry.payload.length;
    if (slice.entries < ENTRIES_PER_SLICE && slice.bytes < BYTES_PER_SLICE) continue;
    slice = { entries: 0, bytes: 0 };
    await pause(entry.index);
  }
}

/** Moves the follower's current segment to the cache. */
export async function flushSegment(
  cache: SegmentCache,
  follower: LogFollower,
  continues = true,
): Promise<MemorySegment> {
  const closed = follower.cut(continues);
  const { segment, marks, ...location } = closed;
  if (closed.first <= closed.last) await cache.add(segment, location, marks);
  return closed;
}

/**
 * Resumes after the cached segments. If they do not match the log, as after a recovery, removes them and returns null.
 */
async function resume(
  cache: SegmentCache,
  { dataDirectory, onDamage }: ReadIntoCacheOptions,
): Promise<StartPoint | null> {
  const newest = cache.list().at(-1);
  const hasGap = cache.list().some(({ first }, i, all) => i > 0 && all[i - 1]?.last !== first - 1);
  const follower = newest === undefined || hasGap ? null : await followerAfter(cache, newest);
  if (newest !== undefined && follower !== null) {
    const entries = entriesFrom(dataDirectory, newest.last, onDamage);
    const end = (await cache.read(newest))?.entries.at(-1);
    if (isSameEntry(end, (await entries.next()).value))
      return { follower: follower.startCollecting(), entries };
    await entries.return(undefined);
  }
  await removeAll(cache, cache.list());
  return null;
}

/** Returns null if the segment is unreadable. */
export async function followerAfter(cache: SegmentCache, cached: CachedSegment): Promise<LogFollower | null> {
  const segment = await cache.read(cached);
  if (segment === null) return null;
  try {
    const follower = new LogFollower(decodeSegmentAnchor(segment), cached.first - 1);
    for (const entry of segment.entries) follower.apply(entry);
    follower.index = cached.last;
    return follower;
  } catch {
    return null;
  }
}

/** Compares the decoded entries, because the cache omits Kubernetes' objects. */
export function isSameEntry(cached: LoggedEntry | undefined, logged: LoggedEntry | undefined): boolean {
  if (cached === undefined || logged === undefined || cached.index !== logged.index) return false;
  if (Buffer.compare(cached.payload, logged.payload) === 0) return true;
  const content = decodeLogEntry(logged);
  return content !== null && isDeepStrictEqual(decodeLogEntry(cached), withoutKubernetesObjects(content));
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

export async function removeAll(cache: SegmentCache, segments: readonly CachedSegment[]): Promise<void> {
  for (const each of segments) await cache.remove(each);
}
