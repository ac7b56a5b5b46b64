// The responses of the backup endpoints. Times are milliseconds since the epoch.

import type { AgentRef } from "../../kernel/agents/name.ts";
import type { DescribedSkip } from "../../kernel/declarations/skips.ts";
import type { BackupPolicy } from "../../kernel/volumes/backup-policy.ts";

/** The tag of the masters' own backups in the repository. */
export const MASTER_BACKUP_TAG = "tepui-master";

/** The cluster's backup repository, without its secrets. */
export interface BackupRepositoryInfo {
  /** Null if none is set. */
  readonly location: string | null;
  /** The masters upload their own backups too. */
  readonly hasMasters: boolean;
  /** An admin has said that they need not. */
  readonly exemptsMasters?: true;
  readonly isPruneRequested: boolean;
  /** Why the last prune failed, or null. */
  readonly pruneError: string | null;
  /** A check of all data has not finished yet. */
  readonly isCheckRequested?: boolean;
  /** The last check. `error` says why it could not run. */
  readonly check?: { readonly at: number; readonly error: string | null } | null;
  readonly damage?: { readonly at: number; readonly error: string } | null;
  /** The check or prune that runs, or what it waits for. */
  readonly activity?: string | null;
  /** With `?masters=true`: the time of the masters' newest backup in the repository, or null if it has none. */
  readonly mastersBackedUpAt?: number | null;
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
  /** Set if the volume was on Ceph. */
  readonly driver?: "rbd";
  /** `snapshot`, `pause`, `none`, or `idle` if no task used the volume. */
  readonly consistency: string;
  /** The sum of the sizes of its files. Backups from before log format 12 have neither this nor `pausedMs`. */
  readonly bytes?: number;
  /** How long the volume's tasks were paused. */
  readonly pausedMs?: number;
  /** Of another cluster, or of a deleted namespace. Only admins see such backups. */
  readonly isForeign: boolean;
}

/** The response of `GET /tepui/v1/volume-backups`. */
export interface VolumeBackupListing {
  /** Oldest first. */
  readonly backups: readonly VolumeBackupInfo[];
  /** Those that need damaged data of the repository. They are not among `backups`. */
  readonly damaged?: readonly VolumeBackupInfo[];
  /** The IDs of the repository's damaged snapshot files, which may belong to any volume. */
  readonly unreadableIds?: readonly string[];
}

/** A job that is due. */
export interface JobActivity {
  readonly phase: "waiting" | "running";
  /** Why it waits. */
  readonly reason: string | null;
}

/** What the leader is doing for a volume. */
export interface BackupActivity {
  readonly backup: JobActivity | null;
  readonly restore: JobActivity | null;
  readonly verification: JobActivity | null;
}

/** The state of a volume's backups and of its latest restore. */
export interface VolumeBackupStatus {
  readonly name: string;
  readonly owner: string;
  readonly hostname: string;
  readonly policy: BackupPolicy | null;
  /** A requested backup has not finished yet. */
  readonly isRequested: boolean;
  readonly newest: {
    readonly at: number;
    readonly backupId: string;
    readonly bytes?: number;
    readonly pausedMs?: number;
  } | null;
  /** No task has used the volume yet, so it has nothing to back up. */
  readonly isUnused?: boolean;
  readonly isRepositoryDamaged?: boolean;
  /** A sharp drop in size that no user has accepted. The backup before it is kept. */
  readonly drop?: {
    readonly at: number;
    readonly backupId: string;
    readonly bytes: number;
    readonly bytesAfter: number;
  } | null;
  /** The latest trial restore. Its `result` is null until it has ended. */
  readonly verification?: {
    readonly backupId: string;
    readonly result: { readonly at: number; readonly error: string | null } | null;
  } | null;
  readonly activity?: BackupActivity;
  /** Set if the last attempt failed. */
  readonly failure: { readonly at: number; readonly error: string } | null;
  /** Why scheduled backups were not made. Omitted if all were. */
  readonly skips?: readonly DescribedSkip[];
  /** Only in the response that starts a restore: the time of the backup's data, and its age on the leader's clock. */
  readonly chosenBackup?: { readonly at: number; readonly ageMs: number };
  readonly restore:
    | (AgentRef & {
        readonly phase: "running" | "failed" | "done";
        readonly backupId: string;
        readonly error: string | null;
        /** The volume that has the former data. */
        readonly keptAs: string | null;
        /** How the restored files differ from those that were backed up. */
        readonly differences?: string | null;
        /** While the restore runs: the former data, if its agent is absent. `path` is relative to the work directory. */
        readonly absentCopy?: AgentRef & {
          readonly path: string;
          /** Agents reset their connections to its tasks once the restore has succeeded. */
          readonly isFenced: boolean;
        };
      })
    | null;
}
