// Opens the repository, and lists and measures its backups.
import { BACKUPS_LISTED_MAX, type ResticSnapshot } from "../../contract/backups/frames.ts";
import { backupIdOf, DATA_TAG, VOLUME_TAG } from "../../contract/backups/tags.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { RESTIC_ARGUMENTS_MAX } from "./limits.ts";
import { QUERY, type Restic, type RunOptions } from "./restic.ts";

export interface Snapshot extends ResticSnapshot {
  readonly series: string;
}

interface StoredSnapshot {
  readonly id: string;
  readonly time: string;
  readonly hostname: string;
  readonly tags?: readonly string[];
}

/**
 * No other job creates the repository, so an agent that has not mounted a shared directory fails instead.
 * @returns whether it is new
 */
export async function openRepository(restic: Restic): Promise<boolean> {
  try {
    await restic.run(["cat", "config", "--no-lock"], QUERY);
    return false;
  } catch (error) {
    if (!/does not exist|no such file/i.test(errorMessage(error))) throw error;
    await restic.run(["init"], QUERY);
    return true;
  }
}

/** Oldest first. @param filters restic's flags */
export async function readSnapshots(
  restic: Restic,
  filters: readonly string[],
  options: RunOptions = {},
): Promise<readonly Snapshot[]> {
  const stored = await restic.json<readonly StoredSnapshot[]>(["snapshots", ...filters], options);
  return (stored ?? [])
    .map(({ id, time, hostname, tags = [] }) => ({ id, at: Date.parse(time), series: hostname, tags }))
    .sort((a, b) => a.at - b.at);
}

/** The records whose data is among the snapshots, and the backups of earlier releases. */
export function backupsAmong(snapshots: readonly Snapshot[]): readonly Snapshot[] {
  const stored = new Set(snapshots.map(({ id }) => backupIdOf({ id, tags: [] })));
  return snapshots.filter((each) => each.tags.includes(VOLUME_TAG) && stored.has(backupIdOf(each)));
}

export async function listSnapshots(
  restic: Restic,
  tags: readonly string[],
): Promise<readonly ResticSnapshot[]> {
  const isOfVolumes = tags.includes(VOLUME_TAG);
  const tagLists = isOfVolumes ? [tags, dataTags(tags)] : [tags];
  const filters = tagLists.map((each) => `--tag=${each.join()}`);
  const snapshots = await readSnapshots(restic, filters, QUERY);
  return (isOfVolumes ? backupsAmong(snapshots) : snapshots)
    .slice(-BACKUPS_LISTED_MAX)
    .map(({ id, at, tags }) => ({ id, at, tags }));
}

export function dataTags(recordTags: readonly string[]): readonly string[] {
  return recordTags.map((tag) => (tag === VOLUME_TAG ? DATA_TAG : tag));
}

/** @returns the bytes of the snapshots' data, with equal data counted once */
export function measureSnapshots(restic: Restic, tags: readonly string[]): Promise<number> {
  return sizeOf(restic, "raw-data", [`--tag=${tags.join()}`]);
}

export async function sizeOf(
  restic: Restic,
  mode: "raw-data" | "restore-size",
  selection: readonly string[],
): Promise<number> {
  const stats = await restic.json<{ total_size: number }>(["stats", `--mode=${mode}`, ...selection]);
  return stats?.total_size ?? 0;
}

export function* batches(items: readonly string[]): Generator<readonly string[]> {
  for (let at = 0; at < items.length; at += RESTIC_ARGUMENTS_MAX)
    yield items.slice(at, at + RESTIC_ARGUMENTS_MAX);
}
