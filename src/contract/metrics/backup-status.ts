// The state of a master's scheduled backups, as its status and its metrics report it.
import { gauge, type MetricFamily } from "./metric.ts";

export interface BackupStatus {
  /** On the master's machine. */
  readonly directory: string;
  readonly intervalMs: number;
  /** Null before the first backup of this cluster. */
  readonly newest: { readonly file: string; readonly ageMs: number } | null;
  /** Why the last attempt failed, or null. */
  readonly error: string | null;
  /** No backup has succeeded for two intervals and a minute. */
  readonly isStale: boolean;
}

/** How many named volumes have such backups. */
export interface BackupCounts {
  readonly failing: number;
  readonly stale: number;
  /** With a sharp drop in size. */
  readonly shrunk: number;
  /** The last verification failed. */
  readonly unverified: number;
}

export const NO_BACKUP_PROBLEMS: BackupCounts = { failing: 0, stale: 0, shrunk: 0, unverified: 0 };

/** @param status null if the master has no backup directory */
export function backupMetrics(status: BackupStatus | null): readonly MetricFamily[] {
  const ageMs = status?.newest?.ageMs;
  return [
    gauge("tepui_backup_failing", "1 if the last scheduled backup failed.", status?.error == null ? 0 : 1),
    gauge(
      "tepui_backup_stale",
      "1 if no scheduled backup succeeded for two intervals.",
      status?.isStale ? 1 : 0,
    ),
    gauge(
      "tepui_backup_age_seconds",
      "Age of this master's newest scheduled backup.",
      ageMs === undefined ? [] : [[{}, ageMs / 1_000]],
    ),
  ];
}
