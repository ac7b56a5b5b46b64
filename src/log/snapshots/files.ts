// Lists, verifies and prunes the snapshot files in a directory.
import type { Disk } from "../../kernel/ports.ts";
import { LogCorruptionError, UnsupportedLogFormatError } from "../errors.ts";
import { isMediaError } from "../recovery/salvage.ts";
import type { LogPoint, SnapshotMeta } from "../types.ts";
import { parseSnapshotName, SNAPSHOT_SUFFIX, snapshotName, TEMPORARY_SUFFIX } from "./format.ts";
import { SnapshotReader } from "./reader.ts";

export interface FoundSnapshots {
  /** The newest valid snapshot. */
  readonly newest: SnapshotMeta | undefined;
  /** Corrupt snapshots that are newer than `newest`. */
  readonly corrupt: readonly CorruptSnapshot[];
}

export interface CorruptSnapshot extends LogPoint {
  readonly error: LogCorruptionError;
}

/** Returns the positions of the snapshots, newest first, without verifying them. */
export async function listSnapshots(disk: Disk, directory: string): Promise<LogPoint[]> {
  const points: LogPoint[] = [];
  for (const name of await disk.list(directory)) {
    const point = parseSnapshotName(name);
    if (point !== undefined) points.push(point);
  }
  return points.sort((a, b) => b.index - a.index || b.term - a.term);
}

/** Verifies snapshots, newest first, until it finds a valid one. */
export async function findSnapshot(disk: Disk, directory: string): Promise<FoundSnapshots> {
  const corrupt: CorruptSnapshot[] = [];
  for (const point of await listSnapshots(disk, directory)) {
    const checked = await checkSnapshot(disk, directory, point);
    if (!(checked instanceof LogCorruptionError)) return { newest: checked, corrupt };
    corrupt.push({ ...point, error: checked });
  }
  return { newest: undefined, corrupt };
}

export function snapshotPath(directory: string, point: LogPoint): string {
  return `${directory}/${snapshotName(point)}`;
}

/** Calls `remove` on all but the newest `retainCount` snapshots, oldest first. */
export async function pruneSnapshots(
  disk: Disk,
  directory: string,
  retainCount: number,
  remove: (point: LogPoint) => Promise<void> = (point) => disk.remove(snapshotPath(directory, point)),
): Promise<void> {
  const old = (await listSnapshots(disk, directory)).slice(retainCount).reverse();
  for (const point of old) await remove(point);
  if (old.length > 0) await disk.syncDirectory(directory);
}

/** Removes the temporary files of interrupted snapshots. */
export async function removeTemporaries(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (name.endsWith(TEMPORARY_SUFFIX) && name.includes(SNAPSHOT_SUFFIX))
      await disk.remove(`${directory}/${name}`);
  }
}

async function checkSnapshot(
  disk: Disk,
  directory: string,
  point: LogPoint,
): Promise<SnapshotMeta | LogCorruptionError> {
  const path = snapshotPath(directory, point);
  try {
    const reader = await SnapshotReader.open(disk, path);
    try {
      await reader.verify();
    } finally {
      await reader.close();
    }
    if (reader.meta.index === point.index && reader.meta.term === point.term) return reader.meta;
    return new LogCorruptionError(path, 16, "the header does not match the file name");
  } catch (error) {
    if (error instanceof LogCorruptionError && !(error instanceof UnsupportedLogFormatError)) return error;
    if (isMediaError(error)) return new LogCorruptionError(path, 0, `read error: ${error.message}`);
    throw error;
  }
}
