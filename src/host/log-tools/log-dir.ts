// Read-only access to a master's log directory and archive, for tools: the effective entries, and the state at any
// index. The master may be running.

import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { applyEntry, decodeLogEntry, stateFromSnapshot } from "../../debugger/index.ts";
import { ifMissing } from "../../kernel/errors.ts";
import { maxOf } from "../../kernel/lists.ts";
import {
  LogCorruptionError,
  type LogEntry,
  type LogPoint,
  type LogRecord,
  listAllSnapshots,
  type ReadOptions,
  readLog,
} from "../../log/index.ts";
import { readSnapshot } from "../../master/storage/read-snapshot.ts";
import type { ClusterState } from "../../state/model.ts";
import { compressors } from "../node/compression.ts";
import { createReadOnlyNodeDisk } from "../node/disk.ts";

export { decodeLogEntry };

export const LOG_DIR = "log";
/** The report of a support bundle. A log directory that has this file is redacted. */
export const BUNDLE_FILE = "bundle.json";
export const HISTORY_DIR = "history";

/**
 * Yields the records in disk order, skipping segments that end before entry `from`.
 * @throws Error if there is no log
 */
export async function* logRecords(dataDirectory: string, from = 0): AsyncGenerator<LogRecord> {
  const directory = join(dataDirectory, LOG_DIR);
  const found = await stat(directory).catch(() => undefined);
  if (found?.isDirectory() !== true) {
    throw new Error(`${directory} is not a log directory; specify a master's data directory`);
  }
  yield* readLog({ ...readOptions(dataDirectory), from });
}

/** Undefined unless the log is that of a support bundle. */
export function readBundleFile(dataDirectory: string): Promise<string | undefined> {
  return readFile(join(dataDirectory, LOG_DIR, BUNDLE_FILE), "utf8").catch(ifMissing);
}

/** The options for the readers in src/log. */
export function readOptions(dataDirectory: string): ReadOptions {
  return { disk: createReadOnlyNodeDisk(dataDirectory), directory: LOG_DIR, compressors: compressors() };
}

export type Damage = Extract<LogRecord, { kind: "damage" }>;

export function describeDamage({ file, offset, why }: Damage): string {
  return `${file} is corrupt at byte ${offset}: ${why}`;
}

export type EffectiveRecord = Damage | { readonly kind: "entry"; readonly entry: LogEntry };

/**
 * Yields the entries that were not overwritten by a later leader, in ascending order. It reads the directory twice and
 * omits entries appended in between.
 * @param from where to start reading; some earlier entries may be included
 * @param until where reading may stop; some later entries may be included
 */
export async function* effectiveEntries(
  dataDirectory: string,
  from = 0,
  until = Infinity,
): AsyncGenerator<EffectiveRecord> {
  const positions = new Set(await effectivePositions(dataDirectory, from, until));
  let position = 0;
  for await (const record of logRecords(dataDirectory, from)) {
    if (record.kind === "damage") yield record;
    if (record.kind === "entry" && positions.has(position++)) yield record;
  }
}

/** Yields the entries from `first` on, skipping corrupt ones. */
export async function* entriesFrom(
  dataDirectory: string,
  first: number,
  onDamage?: (damage: Damage) => void,
): AsyncGenerator<LogEntry> {
  for await (const record of effectiveEntries(dataDirectory, first))
    if (record.kind === "damage") onDamage?.(record);
    else if (record.entry.index >= first) yield record.entry;
}

/** Yields the entries from `first` to `last`, and stops at a gap. Its cost does not depend on the length of the log. */
export async function* entriesBetween(
  dataDirectory: string,
  first: number,
  last: number,
): AsyncGenerator<LogEntry> {
  let next = first;
  for await (const record of effectiveEntries(dataDirectory, first, last)) {
    if (record.kind === "damage" || record.entry.index < first) continue;
    if (record.entry.index !== next++) return;
    yield record.entry;
    if (next > last) return;
  }
}

/**
 * Returns the entries from `first` up to, but excluding, the committed entry `next`.
 * @throws Error if the log on disk has a gap in that range, or does not continue with `next`
 */
export async function entriesBefore(
  dataDirectory: string,
  first: number,
  next: { readonly index: number; readonly payload: Uint8Array },
): Promise<readonly LogEntry[]> {
  const entries: LogEntry[] = [];
  for await (const entry of entriesFrom(dataDirectory, first)) {
    if (entry.index !== first + entries.length || entry.index > next.index) break;
    if (entry.index === next.index && Buffer.compare(entry.payload, next.payload) === 0) return entries;
    entries.push(entry);
  }
  throw new Error(`entries before ${next.index} are no longer available`);
}

/**
 * Returns the positions of the effective entries among those on disk. A reset discards the entries that no snapshot
 * confirms. An entry with a snapshot's index and term is confirmed, as are all before it (Raft paper, Log Matching
 * Property).
 */
async function effectivePositions(dataDirectory: string, from: number, until: number): Promise<number[]> {
  const effective: { readonly index: number; readonly term: number; readonly position: number }[] = [];
  const snapshots: LogPoint[] = [];
  const isConfirmed = ({ index, term }: { index: number; term: number }): boolean =>
    snapshots.some((point) => point.index === index && point.term === term);
  let position = 0;
  for await (const record of logRecords(dataDirectory, from)) {
    if (record.kind === "snapshot") snapshots.push(record.point);
    if (record.kind === "reset") effective.length = effective.findLastIndex(isConfirmed) + 1;
    if (record.kind !== "entry") continue;
    while ((effective.at(-1)?.index ?? 0) >= record.entry.index) effective.pop();
    effective.push({ index: record.entry.index, term: record.entry.term, position: position++ });
    if (record.entry.index >= until && isConfirmed(record.entry)) break;
  }
  return effective.map((each) => each.position);
}

/**
 * Returns the state after entry `index - 1`.
 * @throws Error if the log does not reach back far enough
 */
export async function stateBefore(dataDirectory: string, index: number): Promise<ClusterState> {
  const { snapshot, state } = await newestStateBefore(dataDirectory, index);
  if (!state.ok) throw new Error(state.error.message);
  let next = (snapshot?.index ?? 0) + 1;
  for await (const entry of entriesFrom(dataDirectory, next)) {
    if (next >= index) break;
    if (entry.index > next) throw new Error(`entries ${next} to ${entry.index - 1} are no longer retained`);
    next++;
    const content = decodeLogEntry(entry);
    if (content !== null) applyEntry(state.value, content);
  }
  if (next < index) throw new Error(`the log ends before entry ${index}`);
  return state.value;
}

/**
 * Returns the lowest index whose state can be reconstructed; 0 if the whole history is retained.
 * @param from ignore the entries before this one
 * @throws Error if there is no log
 */
export async function oldestKnownState(dataDirectory: string, from = 0): Promise<number> {
  const snapshots: number[] = [];
  for await (const record of logRecords(dataDirectory)) {
    if (record.kind === "snapshot") snapshots.push(record.point.index);
    if (record.kind !== "entry" || record.entry.index < from) continue;
    const before = record.entry.index - 1;
    const [first = before] = snapshots.filter((index) => index >= before).sort((a, b) => a - b);
    return before === 0 ? 0 : first;
  }
  // A master that has just received a snapshot, or has been restored, has no entries yet.
  return maxOf(snapshots, 0);
}

/** The newest comes first. */
export async function snapshotsBefore(dataDirectory: string, index: number): Promise<readonly LogPoint[]> {
  const snapshots: LogPoint[] = [];
  for await (const record of logRecords(dataDirectory)) {
    if (record.kind !== "snapshot") break;
    if (record.point.index < index) snapshots.push(record.point);
  }
  return snapshots.sort((a, b) => b.index - a.index);
}

/** Returns the snapshots of the log and its archive, oldest first. */
export async function snapshotPoints(dataDirectory: string): Promise<readonly LogPoint[]> {
  return (await listAllSnapshots(readOptions(dataDirectory)))
    .map(({ point }) => point)
    .sort((a, b) => a.index - b.index);
}

/** Loads the newest intact snapshot. An older one gives the same state if the entries in between are retained. */
export async function newestStateBefore(dataDirectory: string, index: number) {
  const snapshots = (await snapshotPoints(dataDirectory)).filter((point) => point.index < index);
  for (const snapshot of snapshots.reverse()) {
    try {
      return { snapshot, state: stateFromSnapshot(await snapshotContent(dataDirectory, snapshot)) };
    } catch (error) {
      if (!(error instanceof LogCorruptionError)) throw error;
    }
  }
  return { snapshot: null, state: stateFromSnapshot(undefined) };
}

/**
 * Returns the encoded state in a snapshot of the log or its archive.
 * @throws LogCorruptionError
 */
export function snapshotContent(dataDirectory: string, point: LogPoint): Promise<Uint8Array> {
  return readSnapshot(readOptions(dataDirectory), point);
}
