// When a volume's backup is due or stale, and when the repository is due to be pruned.
import type { ClusterState } from "../model.ts";
import { persistentVolumeOf } from "../named-volumes/model.ts";
import type { NamedVolume } from "../named-volumes/types.ts";
import { BACKUP_PRUNE_INTERVAL_MS, VOLUME_BACKUP_RETRY_MS, VOLUME_BACKUP_STALE_GRACE_MS } from "./limits.ts";
import type { BackupRepository } from "./types.ts";

export const NO_REPOSITORY =
  "The cluster has no backup repository: an admin sets one with `tepui volume repository LOCATION`";

/** Until a task has run with a volume, it has nothing to back up. */
export function isUnused(state: ClusterState, volume: NamedVolume): boolean {
  return persistentVolumeOf(state, volume)?.named?.initialized === false;
}

/** The wall-clock time from which the next backup is due; infinite if none will be. */
export function backupDueAt({ backups }: NamedVolume, wallMs: number): number {
  if (backups?.request !== undefined) return 0;
  const intervalMs = backups?.policy.intervalMs ?? null;
  if (backups === undefined || intervalMs === null) return Number.POSITIVE_INFINITY;
  const { failure, newest, since } = backups;
  const last = failure ?? newest;
  if (last === undefined) return Math.min(since, wallMs);
  // After a backward clock step, waiting for the recorded time would leave a gap.
  if (last.at > wallMs) return wallMs;
  return last.at + (failure === undefined ? intervalMs : Math.min(intervalMs, VOLUME_BACKUP_RETRY_MS));
}

export function isBackupStale(state: ClusterState, volume: NamedVolume, wallMs: number): boolean {
  const { policy, newest, since = 0 } = volume.backups ?? {};
  if (policy?.intervalMs == null) return false;
  const ageMs = wallMs - Math.max(newest?.at ?? 0, since);
  return ageMs > 2 * policy.intervalMs + VOLUME_BACKUP_STALE_GRACE_MS && !isUnused(state, volume);
}

/** Only scheduled backups count: a user who requests one sees its error, and nothing would clear it. */
export function isBackupFailing({ backups }: NamedVolume): boolean {
  return backups?.failure !== undefined && backups.policy.intervalMs !== null;
}

/** A prune that is `due` waits for an idle repository. An `urgent` one also keeps new backups from starting. */
export function pruneUrgency(repository: BackupRepository, wallMs: number): "none" | "due" | "urgent" {
  const intervals = Math.abs(wallMs - repository.prunedAt) / BACKUP_PRUNE_INTERVAL_MS;
  if (repository.isPruneRequested === true || intervals >= 4) return "urgent";
  return intervals >= 1 ? "due" : "none";
}
