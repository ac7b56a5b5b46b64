// Waits for a job on a volume, and prints the state of its backups.

import type { BackupActivity, VolumeBackupStatus } from "../../../contract/backups/views.ts";
import { sizeDropText } from "../../../kernel/volumes/backup-texts.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { pollUntil } from "../../client/volume-backups.ts";
import { print, printNotice } from "../../output/terminal.ts";
import type { VolumeFlags, VolumeQuery } from "../cluster/volume-names.ts";
import { describePolicy } from "./policy.ts";

/** Says why the task waits, whenever the reason changes. */
export function awaitStatus(
  flags: VolumeFlags,
  query: VolumeQuery,
  task: keyof BackupActivity,
  isDone: (status: VolumeBackupStatus) => boolean,
): Promise<VolumeBackupStatus> {
  const reasonOf = (status: VolumeBackupStatus) => waitText(status, task);
  const fetch = () => callLeader(clusterTarget(flags), "GET /tepui/v1/volume-backups/status", { query });
  return pollUntil(fetch, isDone, reasonOf);
}

function waitText({ activity }: VolumeBackupStatus, task: keyof BackupActivity): string | null {
  const reason = activity?.[task]?.reason;
  return reason == null ? null : `The ${task} waits: ${reason}`;
}

export function printPolicy({ name, policy }: VolumeBackupStatus): void {
  if (policy !== null) print(`Volume ${name} is backed up ${describePolicy(policy)}.`);
}

export function printHealth(status: VolumeBackupStatus): void {
  const { failure, verification, activity } = status;
  for (const task of ["backup", "verification", "restore"] as const)
    if (activity?.[task]) print(waitText(status, task) ?? `A ${task} is running.`);
  const result = verification?.result;
  if (result?.error === null)
    print(`Backup ${verification?.backupId} was verified at ${formatTime(result.at)}.`);
  else if (result) printNotice(`Backup ${verification?.backupId} failed its verification: ${result.error}`);
  if (failure) printNotice(`The last backup failed at ${formatTime(failure.at)}: ${failure.error}`);
  for (const { text } of status.skips ?? []) printNotice(text);
  warnOfDrop(status);
}

export function warnOfDrop({ name, drop }: VolumeBackupStatus): void {
  if (drop) printNotice(sizeDropText(name, drop));
}

/** Call before the backup has got that far, so that the user can still choose another method. */
export function warnOfPause({ policy, newest }: VolumeBackupStatus): void {
  if (policy === null || !["auto", "pause"].includes(policy.consistency)) return;
  const pausedMs = newest?.pausedMs ?? 0;
  const limit = `up to ${formatSeconds(policy.pauseMsMax)}`;
  const subject =
    policy.consistency === "auto" ? "Unless the volume is on Ceph or Btrfs, a backup" : "A backup";
  printNotice(
    pausedMs > 0
      ? `The last backup paused the volume's tasks for ${formatSeconds(pausedMs)}; each may take ${limit}.`
      : `${subject} pauses the volume's tasks while it reads each recently changed file whole: about 10 s per GB of such files, and ${limit}. To avoid that, dump the data with --command and --consistency none.`,
  );
}

export function formatSeconds(ms: number): string {
  return `${Number((ms / 1_000).toFixed(1))} s`;
}

export function formatTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+/, "");
}
