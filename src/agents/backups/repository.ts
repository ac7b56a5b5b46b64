// The jobs that concern the whole repository: opening, listing and pruning it.
import {
  BACKUP_ID_CHARACTERS,
  BACKUPS_LISTED_MAX,
  type BackupJob,
  type ResticSnapshot,
} from "../../contract/backups/frames.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { RESTIC_ARGUMENTS_MAX, RESTIC_QUERY_MS_MAX } from "./limits.ts";
import type { Restic } from "./restic.ts";

/** The only tag of the copy that precedes a pause. Such a snapshot is not consistent, so no list includes it. */
export const PRECOPY_TAG = "tepui-precopy";

const QUERY = { timeoutMs: RESTIC_QUERY_MS_MAX };

/** No other job creates the repository, so an agent that has not mounted a shared directory fails instead. */
export async function openRepository(restic: Restic): Promise<void> {
  try {
    await restic.run(["cat", "config", "--no-lock"], QUERY);
  } catch (error) {
    if (!/does not exist|no such file/i.test(errorMessage(error))) throw error;
    await restic.run(["init"], QUERY);
  }
}

export async function listSnapshots(
  restic: Restic,
  tags: readonly string[],
): Promise<readonly ResticSnapshot[]> {
  const { stdout } = await restic.run(["snapshots", "--json", "--no-lock", `--tag=${tags.join()}`], QUERY);
  const snapshots: readonly { id: string; time: string; tags: readonly string[] }[] =
    JSON.parse(stdout) ?? [];
  return snapshots
    .map(({ id, time, tags }) => ({ id, at: Date.parse(time), tags }))
    .sort((a, b) => a.at - b.at)
    .slice(-BACKUPS_LISTED_MAX);
}

/** @returns the bytes of the snapshots' data, with equal data counted once */
export async function measureSnapshots(
  restic: Restic,
  { tags, deletedIds }: Extract<BackupJob, { do: "measure" }>,
): Promise<number> {
  const deleted = new Set(deletedIds);
  const all = deleted.size === 0 ? [] : await listSnapshots(restic, tags);
  const kept = all.map(({ id }) => id).filter((id) => !deleted.has(id.slice(0, BACKUP_ID_CHARACTERS)));
  if (kept.length === 0 && all.length > 0) return 0;
  const selection = kept.length === all.length ? [`--tag=${tags.join()}`] : kept;
  const { stdout } = await restic.run(["stats", "--json", "--no-lock", "--mode=raw-data", ...selection]);
  return JSON.parse(stdout).total_size;
}

export async function pruneRepository(
  restic: Restic,
  { groups, deletedIds }: Extract<BackupJob, { do: "prune" }>,
): Promise<void> {
  const run = (args: readonly string[]) => restic.withRetries(() => restic.run(args));
  // First, so that the retention does not keep a deleted backup in place of another. restic skips an unknown ID.
  for (const ids of batches(deletedIds)) await run(["forget", "--quiet", ...ids]);
  for (const { tag, series, keep } of groups) {
    const rules = Object.entries(keep).map(([rule, count]) => `--keep-${rule}=${count}`);
    for (const hosts of series.length === 0 ? [[]] : batches(series))
      await run([
        "forget",
        "--quiet",
        "--group-by=host",
        `--tag=${tag}`,
        ...hosts.map((each) => `--host=${each}`),
        ...rules,
      ]);
  }
  const precopies = await listSnapshots(restic, [PRECOPY_TAG]);
  for (const ids of batches(precopies.map(({ id }) => id))) await run(["forget", "--quiet", ...ids]);
  await run(["prune", "--quiet"]);
}

function* batches(items: readonly string[]): Generator<readonly string[]> {
  for (let at = 0; at < items.length; at += RESTIC_ARGUMENTS_MAX)
    yield items.slice(at, at + RESTIC_ARGUMENTS_MAX);
}
