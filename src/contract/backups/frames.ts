// The frames in which the leader has an agent run restic. An agent needs `takesBackups`.

import { isMessageObject } from "../../kernel/is-object.ts";
import type { BackupPolicy, Retention } from "../../kernel/volumes/backup-policy.ts";

/** The newest backups that one list returns. With their tags, they fit into one frame. */
export const BACKUPS_LISTED_MAX = 5_000;
/** As restic shows the ID of a snapshot. */
export const BACKUP_ID_CHARACTERS = 8;
export const BACKUP_ERROR_CHARACTERS_MAX = 600;

export interface RepositoryAccess {
  readonly location: string;
  readonly password: string;
  readonly s3?: { readonly accessKeyId: string; readonly secretAccessKey: string; readonly region?: string };
}

/** A series is the `--host` of restic, by which it finds the previous backup and applies the retention. */
export type BackupJob =
  /** Creates the repository if there is none. */
  | { readonly do: "open" }
  /** Lists the snapshots that have all of the tags. */
  | { readonly do: "list"; readonly tags: readonly string[] }
  | {
      readonly do: "backup";
      readonly persistenceId: string;
      readonly series: string;
      readonly tags: readonly string[];
      readonly policy: BackupPolicy;
      /** The volume belongs to a namespace, whose tasks must not reach the host through a backup. */
      readonly isConfined: boolean;
    }
  | { readonly do: "restore"; readonly persistenceId: string; readonly backupId: string }
  /** Measures the data of the snapshots that have all of the tags, apart from the deleted ones. */
  | { readonly do: "measure"; readonly tags: readonly string[]; readonly deletedIds: readonly string[] }
  | {
      readonly do: "prune";
      readonly groups: readonly RetentionGroup[];
      readonly deletedIds: readonly string[];
    };

export interface RetentionGroup {
  /** Only the snapshots with this tag count. */
  readonly tag: string;
  /** Empty for all. */
  readonly series: readonly string[];
  readonly keep: Retention;
}

/** Idempotent: for an id that it knows, the agent responds with the result of that job. */
export interface BackupJobFrame {
  readonly kind: "backup-job";
  readonly id: string;
  readonly repository: RepositoryAccess;
  readonly job: BackupJob;
}

export interface ResticSnapshot {
  readonly id: string;
  /** Milliseconds since the epoch, on the agent's clock. */
  readonly at: number;
  readonly tags: readonly string[];
}

export interface BackupJobResult {
  readonly error?: string;
  readonly backupId?: string;
  readonly bytes?: number;
  /** Oldest first. */
  readonly snapshots?: readonly ResticSnapshot[];
}

export interface BackupResultFrame extends BackupJobResult {
  readonly kind: "backup-result";
  readonly id: string;
}

export function isBackupResult({
  id,
  error,
  backupId,
  bytes = 0,
  snapshots = [],
}: Readonly<Record<string, unknown>>): boolean {
  const isShort = (text: unknown) => typeof text === "string" && text.length <= BACKUP_ERROR_CHARACTERS_MAX;
  const isSnapshot = (each: unknown) =>
    isMessageObject(each) &&
    isShort(each.id) &&
    Number.isFinite(each.at) &&
    Array.isArray(each.tags) &&
    each.tags.every((tag) => typeof tag === "string");
  return (
    [id, error ?? "", backupId ?? ""].every(isShort) &&
    Number.isSafeInteger(bytes) &&
    Array.isArray(snapshots) &&
    snapshots.every(isSnapshot)
  );
}
