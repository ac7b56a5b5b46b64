// The responses of the backup endpoints. Times are milliseconds since the epoch.
import type { BackupPolicy } from "../../kernel/volumes/backup-policy.ts";

export const BACKUP_PATHS = {
  repository: "/tepui/v1/backup-repository",
  prune: "/tepui/v1/backup-prune",
  backups: "/tepui/v1/volume-backups",
  restores: "/tepui/v1/volume-restores",
} as const;

/** The tag of the masters' own backups in the repository. */
export const MASTER_BACKUP_TAG = "tepui-master";

/** The cluster's backup repository, without its secrets. */
export interface BackupRepositoryInfo {
  /** Null if none is set. */
  readonly location: string | null;
  /** The masters upload their own backups too. */
  readonly hasMasters: boolean;
  readonly isPruneRequested: boolean;
  /** Why the last prune failed, or null. */
  readonly pruneError: string | null;
}

/** One backup of a volume. */
export interface VolumeBackupInfo {
  /** The start of restic's snapshot ID. */
  readonly id: string;
  readonly at: number;
  readonly name: string;
  readonly owner: string;
  /** The size that the volume had reserved. */
  readonly sizeMb: number;
  readonly isLimited: boolean;
  /** `snapshot`, `pause`, `none`, or `idle` if no task used the volume. */
  readonly consistency: string;
  /** Of another cluster, or of a deleted namespace. Only admins see such backups. */
  readonly isForeign: boolean;
}

/** The response of `GET /tepui/v1/volume-backups`. */
export interface VolumeBackupListing {
  /** Oldest first. */
  readonly backups: readonly VolumeBackupInfo[];
}

/** The state of a volume's backups and of its latest restore. */
export interface VolumeBackupStatus {
  readonly name: string;
  readonly owner: string;
  readonly hostname: string;
  readonly policy: BackupPolicy | null;
  /** A requested backup has not finished yet. */
  readonly isRequested: boolean;
  readonly newest: { readonly at: number; readonly backupId: string } | null;
  /** Set if the last attempt failed. */
  readonly failure: { readonly at: number; readonly error: string } | null;
  readonly restore: {
    readonly phase: "running" | "failed" | "done";
    readonly backupId: string;
    readonly hostname: string;
    readonly error: string | null;
    /** The volume that has the former data. */
    readonly keptAs: string | null;
    /** While the restore runs: the former data, if its agent is absent. `path` is relative to the work directory. */
    readonly absentCopy?: { readonly hostname: string; readonly path: string };
  } | null;
}
