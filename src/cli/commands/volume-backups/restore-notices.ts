// What `tepui volume restore` says about a volume whose agent is absent.
import type { VolumeBackupStatus } from "../../../contract/backups/views.ts";
import { printNotice } from "../../output/terminal.ts";

/** Call when the restore has started, so that the user can still stop the old task, or cancel. */
export function warnOfOldTask({ restore }: VolumeBackupStatus): void {
  const { hostname, path, isFenced } = restore?.absentCopy ?? {};
  if (hostname === undefined) return;
  const reach = isFenced
    ? `Once the restore has succeeded, the agents on the cluster network reset their connections to that task. Clients on ${hostname} itself and on other machines can still reach it`
    : "Its clients can still reach it";
  printNotice(
    `Warning: the agent on ${hostname} is absent, but the volume's old task may still run there, and what it writes is not in the restored volume. ` +
      `${reach}: stop the task there, or power the machine off.`,
  );
  printNotice(`The old data is not deleted. It is in ${path} in that agent's work directory.`);
}
