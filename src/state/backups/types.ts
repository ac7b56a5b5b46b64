// The state, commands and events of the backups of named volumes. The list of backups is in the repository only.

import type { AgentId } from "../../kernel/ids.ts";
import type { BackupPolicy } from "../../kernel/volumes/backup-policy.ts";
import type { VolumeName, VolumePlace } from "../named-volumes/types.ts";

export const BACKUPS_SINCE = 11;

export interface RepositorySettings {
  /** An absolute path, or restic's `s3:…`. */
  readonly location: string;
  /** The password and the S3 credentials, encrypted with the store key. */
  readonly sealed: string;
  /** The masters upload their own backups too. */
  readonly hasMasters: boolean;
}

/** Immutable. Times are on the wall clock. */
export interface BackupRepository extends RepositorySettings {
  /** The last attempt to prune, or else the time of the configuration. */
  readonly prunedAt: number;
  readonly pruneError?: string;
  readonly isPruneRequested?: true;
  /** The backups that users have deleted, oldest deletion first. The next prune removes them from the repository. */
  readonly deletedIds?: readonly string[];
}

export type BackupOutcome = { readonly backupId: string } | { readonly error: string };

export interface PruneOutcome {
  readonly error: string | null;
  /** How many of `deletedIds` the prune has removed. */
  readonly removed?: number;
}

export type VolumeBackupCommand =
  | { readonly kind: "set-backup-repository"; readonly repository: RepositorySettings | null }
  | { readonly kind: "request-backup-prune" }
  | ({ readonly kind: "finish-backup-prune" } & PruneOutcome)
  | ({ readonly kind: "delete-volume-backups"; readonly ids: readonly string[] } & VolumeName)
  /** `since` is that of the namespace that was measured. */
  | {
      readonly kind: "record-backups-size";
      readonly namespace: string;
      readonly since: number;
      readonly sizeMb: number;
    }
  | ({
      readonly kind: "back-up-volume";
      readonly changes: Partial<BackupPolicy>;
      /** False only changes the policy. */
      readonly isRequested: boolean;
    } & VolumeName)
  | ({
      readonly kind: "finish-volume-backup";
      /** The values of `VolumeBackups` when the backup started. */
      readonly turn: number;
      readonly request: number | null;
      readonly outcome: BackupOutcome;
    } & VolumeName)
  | ({
      readonly kind: "restore-volume";
      readonly backupId: string;
      /** The volume's size when the backup was made. */
      readonly sizeMb: number;
      readonly isLimited: boolean;
      readonly replaces: boolean;
      /** The agents that may get the volume. */
      readonly agentIds: readonly AgentId[];
    } & VolumeName)
  | ({
      readonly kind: "finish-volume-restore";
      readonly persistenceId: string;
      readonly error: string | null;
    } & VolumeName);

export type VolumeBackupEvent =
  | { readonly kind: "BackupRepositoryChanged"; readonly repository: RepositorySettings | null }
  | { readonly kind: "BackupPruneRequested" }
  | ({ readonly kind: "BackupPruneFinished" } & PruneOutcome)
  | ({ readonly kind: "VolumeBackupsDeleted"; readonly ids: readonly string[] } & VolumeName)
  | { readonly kind: "BackupsMeasured"; readonly namespace: string; readonly sizeMb: number }
  | ({ readonly kind: "VolumeBackupConfigured"; readonly policy: BackupPolicy } & VolumeName)
  | ({ readonly kind: "VolumeBackupRequested" } & VolumeName)
  | ({
      readonly kind: "VolumeBackupFinished";
      /** The request that the backup served, if any. */
      readonly request: number | null;
      readonly outcome: BackupOutcome;
    } & VolumeName)
  /** Follows the AgentResourcesConverted that creates the persistent volume at `place`, which no task can mount yet. */
  | ({
      readonly kind: "VolumeRestoreStarted";
      readonly backupId: string;
      readonly place: VolumePlace;
      readonly replaces: boolean;
    } & VolumeName)
  | ({ readonly kind: "VolumeRestoreFailed"; readonly error: string } & VolumeName)
  /** The volume is now at the restore's place. With `keptAs`, its former data becomes a volume of that name. */
  | ({ readonly kind: "VolumeRestored"; readonly keptAs: string | null } & VolumeName);
