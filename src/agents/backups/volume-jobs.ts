// The jobs on one volume: its command, a backup, a restore and a verification.
import type { BackupJob, BackupJobResult } from "../../contract/backups/frames.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { findVolumes, NAMED_VOLUMES_ROLE } from "../volumes/volumes.ts";
import { showsDamage } from "./check.ts";
import { type Backup, type BackupHost, type JobContext, waitUntil } from "./context.ts";
import { bytesOf, differencesFrom, findRecord, recordBackup } from "./record.ts";
import { runCommand } from "./users.ts";

export type VolumeJob = Extract<BackupJob, { persistenceId: string }>;

/** @param ended is aborted if the volume is removed */
export async function runOnVolume(
  host: BackupHost,
  shared: Omit<JobContext, "path">,
  job: VolumeJob,
  ended: AbortController,
): Promise<BackupJobResult> {
  const { core, watchers } = shared;
  const find = () => findVolumes(core, [{ role: NAMED_VOLUMES_ROLE, id: job.persistenceId }])?.[0];
  await waitUntil(
    shared,
    () => find()?.phase === "ready",
    "the agent could not create the volume's directory",
  );
  const context = { ...shared, path: assertDefined(find(), "volume").path };
  const watch = () => {
    if (find() === undefined) ended.abort(new Error("the volume was removed from the agent"));
  };
  watchers.add(watch);
  try {
    if (job.do === "command")
      return await runUserCommand(context, job.command, job.isConfined).then(() => ({}));
    return await (job.do === "backup" ? backUp(host, { ...context, ...job }) : restore(host, context, job));
  } finally {
    watchers.delete(watch);
  }
}

function runUserCommand(context: JobContext, command: string, isConfined: boolean): Promise<void> {
  return context.restic.withRetries(() => runCommand(context, context.path, command, isConfined));
}

async function backUp(host: BackupHost, backup: Backup): Promise<BackupJobResult> {
  const { policy, record, isConfined } = backup;
  if (policy.command !== null) await runUserCommand(backup, policy.command, isConfined);
  const capture = await host.capture(backup);
  return record === undefined
    ? { backupId: capture.snapshotId }
    : await recordBackup(backup, record, capture);
}

async function restore(
  host: BackupHost,
  context: JobContext,
  { do: kind, backupId }: Extract<VolumeJob, { backupId: string }>,
): Promise<BackupJobResult> {
  const { restic } = context;
  try {
    const record = await findRecord(restic, backupId);
    const scratchBytes = kind === "verify" ? await bytesOf(restic, backupId, record) : undefined;
    const differences = differencesFrom(record, await host.restore(context, backupId, scratchBytes));
    return differences === undefined ? {} : { differences };
  } catch (cause) {
    const error = errorMessage(cause);
    return showsDamage(error) ? { error, damagedIds: [backupId] } : { error };
  }
}
