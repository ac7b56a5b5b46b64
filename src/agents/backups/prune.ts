// Deletes the backups that users have deleted or that no retention keeps, and the snapshots that are no backups.
import type { BackupJob, RetentionGroup } from "../../contract/backups/frames.ts";
import { backupIdOf, DATA_TAG, numberTag, PRECOPY_TAG, VOLUME_TAG } from "../../contract/backups/tags.ts";
import { isSharpDrop } from "../../kernel/volumes/backup-policy.ts";
import { backupsAmong, batches, readSnapshots, type Snapshot } from "./repository.ts";
import type { Restic } from "./restic.ts";

/** What `restic forget` would do with one series. */
interface Plan {
  readonly keep: readonly { readonly id: string }[] | null;
  readonly remove: readonly { readonly id: string }[] | null;
}

export async function pruneRepository(
  restic: Restic,
  { groups, deletedIds, keptIds = [] }: Extract<BackupJob, { do: "prune" }>,
): Promise<void> {
  // This fails if a snapshot is unreadable. The other half of its backup would otherwise look like waste.
  const snapshots = await readSnapshots(restic, []);
  const deleted = new Set(deletedIds);
  const backups = backupsAmong(snapshots).filter((each) => !deleted.has(backupIdOf(each)));
  const valid = new Set(backups.map(backupIdOf));
  const isWaste = (each: Snapshot) =>
    [VOLUME_TAG, DATA_TAG, PRECOPY_TAG].some((tag) => each.tags.includes(tag)) &&
    !valid.has(backupIdOf(each));
  // First, so that the retention does not keep one of them in place of a backup.
  await forget(restic, snapshots.filter(isWaste));
  const remaining = snapshots.filter((each) => !isWaste(each));
  const expired = await findExpired(restic, groups, remaining);
  for (const id of [...keptIds, ...backupsBeforeDrops(backups)]) expired.delete(id);
  await forget(
    restic,
    remaining.filter((each) => expired.has(backupIdOf(each))),
  );
  await restic.withRetries(() => restic.run(["prune", "--quiet"]));
}

async function forget(restic: Restic, snapshots: readonly Snapshot[]): Promise<void> {
  for (const ids of batches(snapshots.map(({ id }) => id)))
    await restic.withRetries(() => restic.run(["forget", "--quiet", ...ids]));
}

/** @returns the IDs of the backups that no rule keeps */
async function findExpired(
  restic: Restic,
  groups: readonly RetentionGroup[],
  snapshots: readonly Snapshot[],
): Promise<Set<string>> {
  const backupIds = new Map(snapshots.map((each) => [each.id, backupIdOf(each)]));
  const plans: (readonly Plan[])[] = [];
  for (const group of groups)
    for (const series of group.series.length === 0 ? [[]] : batches(group.series))
      plans.push(await planRetention(restic, { ...group, series }));
  // A record that has appeared meanwhile may be of data that this prune has deleted as waste.
  const sound = plans.flat().filter(({ keep }) => keep?.every(({ id }) => backupIds.has(id)));
  return new Set(sound.flatMap(({ remove }) => remove ?? []).flatMap(({ id }) => backupIds.get(id) ?? []));
}

async function planRetention(
  restic: Restic,
  { tag, series, keep }: RetentionGroup,
): Promise<readonly Plan[]> {
  const hosts = series.map((each) => `--host=${each}`);
  const rules = Object.entries(keep).map(([rule, count]) => `--keep-${rule}=${count}`);
  const args = ["forget", "--dry-run", "--group-by=host", `--tag=${tag}`, ...hosts, ...rules];
  return (await restic.json<readonly Plan[]>(args)) ?? [];
}

/** The masters may not know of a drop, for example after they were restored. */
function backupsBeforeDrops(backups: readonly Snapshot[]): readonly string[] {
  const isBeforeDrop = (backup: Snapshot, at: number, series: readonly Snapshot[]) => {
    const [before, after] = [backup, series[at + 1]].map((each) => each && numberTag(each, "bytes"));
    return before !== undefined && after !== undefined && isSharpDrop(before, after);
  };
  return [...Map.groupBy(backups, ({ series }) => series).values()]
    .flatMap((series) => series.filter(isBeforeDrop))
    .map(backupIdOf);
}
