// Reads a log directory into the history's segment cache, resuming after the cached segments.
import { anchorOf, Follower, type LoggedEntry, type Shelf, type ShelvedStretch } from "../history/index.ts";
import type { LogEntry } from "../log/index.ts";
import { createClusterState } from "../state/snapshot.ts";
import { entriesFrom, oldestKnownState, stateBefore } from "./log-folder.ts";

/** The number of entries between two yields to the event loop. */
const ENTRIES_AT_ONCE = 200;

export interface Reading {
  readonly dataDirectory: string;
  /** The last entry to read. Defaults to the end of the log. */
  readonly last?: number;
  /**
   * Yields to the event loop. Rejects if the read was canceled.
   * @param index the last entry read
   */
  readonly rest: (index: number) => Promise<void>;
}

interface Begun {
  readonly follower: Follower;
  readonly entries: AsyncIterable<LogEntry>;
}

/** @returns a follower with the final state; its current segment is not cached yet */
export async function readOnto(shelf: Shelf, reading: Reading): Promise<Follower> {
  const { dataDirectory, last = Number.POSITIVE_INFINITY, rest } = reading;
  const { follower: begun, entries } = (await resumed(shelf, reading)) ?? (await anew(dataDirectory));
  let follower = begun;
  let taken = 0;
  for await (const entry of entries) {
    if (entry.index > last) break;
    if (entry.index <= follower.index) continue;
    if (entry.index > follower.index + 1) {
      // The entries in between are corrupt, so the history restarts at the next snapshot.
      const { index } = follower;
      await removeAll(
        shelf,
        shelf.list().filter((each) => each.last <= index),
      );
      follower = await oldestFollower(dataDirectory, entry.index);
      if (entry.index <= follower.index) continue;
    }
    follower.take(entry);
    if (follower.isLong()) await shelve(shelf, follower);
    if (++taken % ENTRIES_AT_ONCE === 0) await rest(entry.index);
  }
  return follower;
}

/** Moves the follower's current segment to the cache. */
export async function shelve(shelf: Shelf, follower: Follower): Promise<void> {
  const { stretch, marks, ...place } = follower.cut();
  if (stretch.entries.length > 0) await shelf.add(stretch, place, marks);
}

/**
 * Resumes after the cached segments. If they do not match the log, as after a recovery, removes them and returns null.
 */
async function resumed(shelf: Shelf, { dataDirectory, last }: Reading): Promise<Begun | null> {
  const shelved = [...shelf.list()];
  const newest = shelved.at(-1);
  const known =
    newest === undefined || newest.last > (last ?? newest.last) ? null : await endOf(shelf, newest);
  if (known !== null) {
    const entries = entriesFrom(dataDirectory, known.end.index);
    const { value: there } = await entries.next();
    if (there !== undefined && isSame(there, known.end)) return { follower: known.follower, entries };
    await entries.return(undefined);
  }
  await removeAll(shelf, shelved);
  return null;
}

/** Returns a segment's last entry and a follower positioned after it, or null if the segment is unreadable. */
async function endOf(
  shelf: Shelf,
  place: ShelvedStretch,
): Promise<{ readonly follower: Follower; readonly end: LoggedEntry } | null> {
  const stretch = await shelf.read(place);
  const end = stretch?.entries.at(-1);
  if (stretch === null || end === undefined) return null;
  try {
    const follower = new Follower(anchorOf(stretch), place.first - 1);
    for (const entry of stretch.entries) follower.take(entry);
    return { follower: follower.keep(), end };
  } catch {
    return null;
  }
}

function isSame(a: LoggedEntry, b: LoggedEntry): boolean {
  return a.index === b.index && Buffer.compare(a.payload, b.payload) === 0;
}

async function anew(dataDirectory: string): Promise<Begun> {
  const follower = await oldestFollower(dataDirectory);
  return { follower, entries: entriesFrom(dataDirectory, follower.index + 1) };
}

/** @param from ignore the entries before this one */
async function oldestFollower(dataDirectory: string, from?: number): Promise<Follower> {
  const start = await oldestKnownState(dataDirectory, from);
  const state = start === 0 ? createClusterState() : await stateBefore(dataDirectory, start + 1);
  return new Follower(state, start).keep();
}

async function removeAll(shelf: Shelf, stretches: readonly ShelvedStretch[]): Promise<void> {
  for (const each of stretches) await shelf.remove(each);
}
