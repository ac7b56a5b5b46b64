// Requests and records checks of the backup repository, and verifications of single backups.

import { DAMAGED_BACKUPS_MAX } from "../../kernel/volumes/backup-policy.ts";
import type { CommandOf } from "../commands.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import type { ClusterState } from "../model.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import type { VolumeName } from "../named-volumes/types.ts";
import { NO_REPOSITORY } from "./model.ts";
import type { BackupCheckCommand, BackupRepository } from "./types.ts";

export function decideBackupCheck(state: ClusterState, command: BackupCheckCommand): Decision {
  const repository = state.backupRepository;
  if (repository === undefined) return rejected("operation-conflict", NO_REPOSITORY);
  switch (command.kind) {
    case "request-backup-check":
      return accepted([{ kind: "BackupCheckRequested" }]);
    case "finish-backup-check":
      return accepted(checkEvents(repository, command));
    case "report-backup-damage":
      return accepted(damageEvents(repository, command.error, command.backupIds));
    default:
      return decideForVolume(state, command);
  }
}

/** Only a check of all data can show that damage has ended, or that a backup is not affected after all. */
function checkEvents(
  repository: BackupRepository,
  { isFull, error, damagedIds }: CommandOf<"finish-backup-check">,
): readonly Event[] {
  const finished = {
    kind: "BackupCheckFinished",
    isFull,
    error: damagedIds === null ? error : null,
  } as const;
  const { damage } = repository;
  const hasReadAll = isFull && finished.error === null;
  if (hasReadAll && damage !== undefined) {
    const found = error === null ? null : { error, backupIds: damagedIds ?? [] };
    return [finished, { kind: "BackupDamageChanged", damage: found }];
  }
  return [finished, ...(damagedIds === null ? [] : damageEvents(repository, error ?? "", damagedIds))];
}

/** New damage requests a check of all data, which also covers the backups that are running now. */
function damageEvents({ damage }: BackupRepository, error: string, ids: readonly string[]): readonly Event[] {
  const backupIds = [...new Set([...ids, ...(damage?.backupIds ?? [])])].slice(0, DAMAGED_BACKUPS_MAX);
  const changed = { kind: "BackupDamageChanged", damage: { error, backupIds } } as const;
  if (damage === undefined) return [changed, { kind: "BackupCheckRequested" }];
  return backupIds.length === damage.backupIds.length ? [] : [changed];
}

function decideForVolume(state: ClusterState, command: Extract<BackupCheckCommand, VolumeName>): Decision {
  const { owner, name } = command;
  const volume = findNamedVolume(state, command);
  if (volume === undefined) return rejected("volume-unknown", `Volume "${name}" does not exist`);
  const pending = volume.verification?.result === undefined ? volume.verification : undefined;
  switch (command.kind) {
    case "accept-volume-size":
      return accepted(
        volume.backups?.drop === undefined ? [] : [{ kind: "VolumeSizeAccepted", owner, name }],
      );
    case "cancel-volume-verification":
      return accepted(
        volume.verification === undefined ? [] : [{ kind: "VolumeVerificationCanceled", owner, name }],
      );
    case "finish-volume-verification":
      return pending?.request === command.request
        ? accepted([{ kind: "VolumeVerificationFinished", owner, name, error: command.error }])
        : dropped();
    case "verify-volume-backup":
      if (pending === undefined)
        return accepted([{ kind: "VolumeVerificationRequested", owner, name, backupId: command.backupId }]);
      return pending.backupId === command.backupId
        ? dropped()
        : rejected("operation-conflict", `Backup ${pending.backupId} of volume "${name}" is being verified`);
  }
}
