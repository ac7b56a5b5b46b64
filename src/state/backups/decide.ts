// Configures the backup repository, and requests and records the backups of named volumes.

import { BACKUP_POLICY_DEFAULT, type BackupPolicy } from "../../kernel/volumes/backup-policy.ts";
import { pauseObstacle } from "../budgets/volumes.ts";
import type { CommandOf, Context } from "../commands.ts";
import { accepted, type Decision, dropped, rejected } from "../decide/decision.ts";
import type { Event } from "../events.ts";
import { nameOfAgent } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import {
  findNamedVolume,
  isBeingRestored,
  isLeaving,
  liveUsers,
  volumeStatus,
} from "../named-volumes/model.ts";
import { namespaceOfVolume } from "../named-volumes/namespaces.ts";
import type { NamedVolume } from "../named-volumes/types.ts";
import { DELETED_BACKUPS_MAX } from "./limits.ts";
import { backupLimitText, isOnItsAgent, isUnused, NO_REPOSITORY } from "./model.ts";
import { decideAssignForBackup, needsAnotherAgent } from "./rbd.ts";
import { decideFinishRestore, decideRestore } from "./restore.ts";
import { DEFAULT_BACKUPS_SINCE, type VolumeBackupCommand } from "./types.ts";

export function decideVolumeBackup(
  state: ClusterState,
  command: VolumeBackupCommand,
  { now, wall }: Context,
): Decision {
  if (command.kind === "set-backup-repository") return decideRepository(state, command);
  if (command.kind === "finish-volume-restore") return decideFinishRestore(state, command, wall);
  if (command.kind === "finish-volume-backup") return decideFinishBackup(state, command);
  if (command.kind === "back-up-volume") return decideBackUp(state, command);
  if (state.backupRepository === undefined) return rejected("operation-conflict", NO_REPOSITORY);
  switch (command.kind) {
    case "request-backup-prune":
      return accepted([{ kind: "BackupPruneRequested" }]);
    case "start-backup-prune":
      return state.backupRepository.pruning === undefined
        ? accepted([{ kind: "BackupPruneStarted", agentId: command.agentId }])
        : dropped();
    case "finish-backup-prune": {
      const { error, removed = 0 } = command;
      return accepted([{ kind: "BackupPruneFinished", error, ...(removed > 0 && { removed }) }]);
    }
    case "delete-volume-backups":
      return decideDelete(state, command);
    case "record-backups-size":
      return decideSize(state, command);
    case "assign-volume-for-backup":
      return decideAssignForBackup(state, command);
    case "restore-volume":
      return decideRestore(state, command, now);
  }
}

function decideRepository(state: ClusterState, command: CommandOf<"set-backup-repository">): Decision {
  const { repository, isNew = false } = command;
  if (repository === null && state.backupRepository === undefined) return dropped();
  const changed = { kind: "BackupRepositoryChanged", repository } as const;
  const isAnother =
    repository !== null && (isNew || repository.location !== state.backupRepository?.location);
  return accepted(isAnother ? [changed, { kind: "BackupRepositoryReplaced" }] : [changed]);
}

function decideDelete(
  state: ClusterState,
  { owner, name, ids }: CommandOf<"delete-volume-backups">,
): Decision {
  const pending = new Set(state.backupRepository?.deletedIds);
  const added = ids.filter((id) => !pending.has(id));
  if (added.length === 0) return dropped();
  const endsDrop = added.includes(findNamedVolume(state, { owner, name })?.backups?.drop?.backupId ?? "");
  const accepts = endsDrop ? [{ kind: "VolumeSizeAccepted", owner, name } as const] : [];
  return pending.size + added.length <= DELETED_BACKUPS_MAX
    ? accepted([{ kind: "VolumeBackupsDeleted", owner, name, ids: added }, ...accepts])
    : rejected(
        "operation-conflict",
        `${pending.size} deleted backups already wait for the next prune (DELETED_BACKUPS_MAX): ask an admin to run \`tepui volume repository --prune\``,
      );
}

function decideSize(
  state: ClusterState,
  { namespace, since, sizeMb }: CommandOf<"record-backups-size">,
): Decision {
  const current = state.namespaces.get(namespace);
  if (current === undefined || (current.since ?? 0) !== since || (current.backupsMb ?? 0) === sizeMb)
    return dropped();
  return accepted([{ kind: "BackupsMeasured", namespace, sizeMb }]);
}

function decideBackUp(state: ClusterState, command: CommandOf<"back-up-volume">): Decision {
  const { owner, name, changes, isRequested } = command;
  const volume = findNamedVolume(state, command);
  if (volume === undefined) return rejected("volume-unknown", `Volume "${name}" does not exist`);
  if (command.isDefault && volume.backups !== undefined) return dropped();
  const policy = changedPolicy(state, volume.backups?.policy ?? BACKUP_POLICY_DEFAULT, changes);
  if (state.backupRepository === undefined && (isRequested || policy.intervalMs !== null))
    return rejected("operation-conflict", NO_REPOSITORY);
  const obstacle = isRequested
    ? (backupObstacle(state, volume) ??
      checkBackupLimit(state, volume) ??
      pauseObstacle(state, volume, [], policy))
    : null;
  if (obstacle !== null) return rejected("operation-conflict", obstacle);
  const events: Event[] = [];
  if (JSON.stringify(policy) !== JSON.stringify(volume.backups?.policy))
    events.push({ kind: "VolumeBackupConfigured", owner, name, policy });
  if (isRequested) events.push({ kind: "VolumeBackupRequested", owner, name });
  return accepted(events);
}

/** Only a request that names the interval decides the exemption. A single backup also leaves the interval null. */
function changedPolicy(
  state: ClusterState,
  before: BackupPolicy,
  changes: Partial<BackupPolicy>,
): BackupPolicy {
  if (changes.intervalMs === undefined) return { ...before, ...changes };
  const { isExempt: _, ...policy } = { ...before, ...changes };
  return changes.intervalMs === null && state.format >= DEFAULT_BACKUPS_SINCE
    ? { ...policy, isExempt: true }
    : policy;
}

/** Returns why the volume cannot be backed up now, or null. A drained agent can still read its volumes. */
export function backupObstacle(state: ClusterState, volume: NamedVolume): string | null {
  // The backup's takeover would fence the tasks within their grace period.
  if (isLeaving(state, volume)) return `Volume "${volume.name}" is moving, and its tasks are still stopping`;
  const isConnected = state.agents.get(volume.agentId)?.connection.kind === "connected";
  const isReadable = (isConnected && isOnItsAgent(state, volume)) || needsAnotherAgent(state, volume);
  if (isReadable && !isBeingRestored(volume))
    return isUnused(state, volume) ? `Volume "${volume.name}" has no data: no task has used it yet` : null;
  const status = volumeStatus(state, volume);
  if (status.status !== "available") return status.reason;
  return volume.rbd === undefined || liveUsers(state, volume).length === 0
    ? null
    : `Volume "${volume.name}" may still be in use on agent ${nameOfAgent(state, volume)}, which is unreachable`;
}

export function checkBackupLimit(state: ClusterState, volume: NamedVolume): string | null {
  const namespace = state.namespaces.get(namespaceOfVolume(state, volume) ?? "");
  return namespace === undefined ? null : backupLimitText(namespace);
}

function decideFinishBackup(state: ClusterState, command: CommandOf<"finish-volume-backup">): Decision {
  const { owner, name, turn, request, outcome } = command;
  if (findNamedVolume(state, command)?.backups?.turn !== turn) return dropped();
  return accepted([{ kind: "VolumeBackupFinished", owner, name, request, outcome }]);
}
