// What `tepui volume restore` says about its backup, and about a volume whose agent is absent.

import type { VolumeBackupStatus } from "../../../contract/backups/views.ts";
import { shownName } from "../../../kernel/agents/name.ts";
import { backupTimeText } from "../../../kernel/volumes/backup-texts.ts";
import { print, printNotice } from "../../output/terminal.ts";

export function printBackupAge({ chosenBackup }: VolumeBackupStatus): void {
  if (chosenBackup === undefined) return;
  const { at, ageMs } = chosenBackup;
  print(`The backup is ${backupTimeText(at, at + ageMs)}. Later writes are not restored.`);
}

/** Call when the restore has started, so that the user can still stop the old task, or cancel. */
export function warnOfOldTask({ restore }: VolumeBackupStatus): void {
  if (restore?.absentCopy === undefined) return;
  const { path, isFenced } = restore.absentCopy;
  const agent = shownName(restore.absentCopy);
  const reach = isFenced
    ? `Once the restore has succeeded, the agents on the cluster network reset their connections to that task. Clients on ${agent} itself and on other machines can still reach it`
    : "Its clients can still reach it";
  printNotice(
    `Warning: the agent on ${agent} is absent, but the volume's old task may still run there, and what it writes is not in the restored volume. ` +
      `${reach}: stop the task there, or power the machine off.`,
  );
  printNotice(`The old data is not deleted. It is in ${path} in that agent's work directory.`);
}
