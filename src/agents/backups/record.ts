// Turns a snapshot of a volume's data into a listed backup, and compares restored files with that record.
import type { BackupJobResult, RecordRequest } from "../../contract/backups/frames.ts";
import { backupIdOf, numberTag, tagValue } from "../../contract/backups/tags.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { BackupSize } from "../../kernel/volumes/backup-policy.ts";
import type { Backup } from "./context.ts";
import type { Capture, Fingerprint } from "./ports.ts";
import { backupsAmong, readIntactSnapshots, type Snapshot, sizeOf } from "./repository.ts";
import type { Restic } from "./restic.ts";
import { savedId } from "./save.ts";

const DIGEST_PREFIX = "digest-";

export async function recordBackup(
  backup: Backup,
  request: RecordRequest,
  { snapshotId, method, at, fingerprint, pausedMs }: Capture,
): Promise<BackupJobResult> {
  const { restic, series } = backup;
  const { bytes, digests } = fingerprint;
  if (request.readsBack) await readBack(restic, snapshotId);
  const previous = request.previous ?? (await findPrevious(backup, request.ignoredIds));
  const tags = [
    ...backup.tags,
    ...[`consistency=${method}`, `data=${snapshotId}`, `at=${at}`, `bytes=${bytes}`, `paused=${pausedMs}`],
    ...Object.entries(digests).map(([kind, digest]) => `${DIGEST_PREFIX}${kind}=${digest}`),
  ];
  // The tags are the record. Its only content is an empty device file, which restic does not read.
  // With --force, restic looks for no parent, which fails if any snapshot is damaged.
  const args = ["backup", "--force", `--host=${series}`, `--tag=${tags.join()}`, "/dev/null"];
  savedId(restic, await restic.withRetries(() => restic.run(args)));
  return { backupId: snapshotId, bytes, pausedMs, ...(previous !== undefined && { previous }) };
}

async function readBack(restic: Restic, snapshotId: string): Promise<void> {
  await restic
    .run(["dump", "--no-lock", "--no-cache", snapshotId, "/data"], { onOutput: null })
    .catch((error) => {
      throw new Error(
        `the repository is damaged, and the new backup cannot be read from it: ${errorMessage(error)}`,
      );
    });
}

async function findPrevious(
  { restic, series }: Backup,
  ignoredIds: readonly string[],
): Promise<BackupSize | undefined> {
  const ignored = new Set(ignoredIds);
  const backups = backupsAmong(await readIntactSnapshots(restic, [`--host=${series}`]));
  const newest = backups.findLast((each) => !ignored.has(backupIdOf(each)));
  if (newest === undefined) return undefined;
  // An unreadable earlier backup must not prevent a new one.
  const backupId = backupIdOf(newest);
  return { backupId, bytes: await bytesOf(restic, backupId, newest).catch(() => 0) };
}

/** Undefined for a backup of an earlier release, and if the record is damaged. */
export async function findRecord(restic: Restic, backupId: string): Promise<Snapshot | undefined> {
  return (await readIntactSnapshots(restic, [`--tag=data=${backupId}`]))[0];
}

export async function bytesOf(restic: Restic, backupId: string, record?: Snapshot): Promise<number> {
  return (record && numberTag(record, "bytes")) ?? (await sizeOf(restic, "restore-size", [backupId]));
}

/** Compares the kinds of metadata that both the backup's agent and this one could read. */
export function differencesFrom(record: Snapshot | undefined, { digests }: Fingerprint): string | undefined {
  const kinds = Object.entries(digests)
    .filter(([kind, digest]) => ((record && tagValue(record, DIGEST_PREFIX + kind)) ?? digest) !== digest)
    .map(([kind]) => kind);
  return kinds.length === 0 ? undefined : `the files differ from the originals in their ${kinds.join(", ")}`;
}
