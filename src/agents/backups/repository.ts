// Opens the repository, and lists and measures its backups.

import {
  BACKUPS_LISTED_MAX,
  type ResticSnapshot,
  type SnapshotListing,
} from "../../contract/backups/frames.ts";
import { backupIdOf, DATA_TAG, VOLUME_TAG } from "../../contract/backups/tags.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { DAMAGED_BACKUPS_MAX } from "../../kernel/volumes/backup-policy.ts";
import { Findings } from "./findings.ts";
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

/** Leaves out the damaged ones, so that they affect no other backup. */
export function readIntactSnapshots(
  restic: Restic,
  filters: readonly string[],
  signal?: AbortSignal,
): Promise<readonly Snapshot[]> {
  return readSnapshots(restic, filters, { ...(signal && { signal }), findings: new Findings() });
}

export async function listFiles(restic: Restic, kind: "locks" | "index"): Promise<readonly string[]> {
  return (await restic.run(["list", kind, "--no-lock"], QUERY)).stdout.match(/^[0-9a-f]{64}$/gm) ?? [];
}

/** The records whose data is among the snapshots, and the backups of earlier releases. */
export function backupsAmong(snapshots: readonly Snapshot[]): readonly Snapshot[] {
  const stored = new Set(snapshots.map(({ id }) => backupIdOf({ id, tags: [] })));
  return snapshots.filter((each) => each.tags.includes(VOLUME_TAG) && stored.has(backupIdOf(each)));
}

export async function listSnapshots(restic: Restic, tags: readonly string[]): Promise<SnapshotListing> {
  const isOfVolumes = tags.includes(VOLUME_TAG);
  const tagLists = isOfVolumes ? [tags, dataTags(tags)] : [tags];
  const filters = tagLists.map((each) => `--tag=${each.join()}`);
  const findings = new Findings();
  const all = await readSnapshots(restic, filters, { ...QUERY, findings });
  return toListing(all, findings.damagedSnapshots, isOfVolumes);
}

export function toListing(
  all: readonly Snapshot[],
  unreadable: ReadonlySet<string>,
  isOfVolumes: boolean,
): SnapshotListing {
  const newest = (some: readonly Snapshot[], count: number) =>
    some.slice(Math.max(0, some.length - count)).map(({ id, at, tags }) => ({ id, at, tags }));
  const snapshots = newest(isOfVolumes ? backupsAmong(all) : all, BACKUPS_LISTED_MAX);
  return {
    snapshots,
    unpaired: newest(unpairedAmong(all, unreadable), BACKUPS_LISTED_MAX - snapshots.length),
    unreadableIds: [...unreadable].slice(0, DAMAGED_BACKUPS_MAX),
  };
}

/** The records whose data's snapshot is unreadable, and the data whose record may be. */
function unpairedAmong(snapshots: readonly Snapshot[], unreadable: ReadonlySet<string>): readonly Snapshot[] {
  const recorded = new Set(snapshots.filter(({ tags }) => tags.includes(VOLUME_TAG)).map(backupIdOf));
  const mayLackRecord = [...unreadable].some((id) => !recorded.has(id));
  return snapshots.filter((each) =>
    each.tags.includes(DATA_TAG)
      ? mayLackRecord && !recorded.has(backupIdOf(each))
      : unreadable.has(backupIdOf(each)),
  );
}

export function dataTags(recordTags: readonly string[]): readonly string[] {
  return recordTags.map((tag) => (tag === VOLUME_TAG ? DATA_TAG : tag));
}

/** @returns the bytes of the snapshots' data, with equal data counted once */
export function measureSnapshots(restic: Restic, tags: readonly string[]): Promise<number> {
  return sizeOf(restic, "raw-data", [`--tag=${tags.join()}`], { findings: new Findings() });
}

export async function sizeOf(
  restic: Restic,
  mode: "raw-data" | "restore-size",
  selection: readonly string[],
  options: RunOptions = {},
): Promise<number> {
  const stats = await restic.json<{ total_size: number }>(["stats", `--mode=${mode}`, ...selection], options);
  return stats?.total_size ?? 0;
}

export function* batches(items: readonly string[]): Generator<readonly string[]> {
  for (let at = 0; at < items.length; at += RESTIC_ARGUMENTS_MAX)
    yield items.slice(at, at + RESTIC_ARGUMENTS_MAX);
}
