// When a volume's backup is due or stale, and when the repository is due to be pruned.
import { limitMessage } from "../../access/maxima.ts";
import type { Namespace } from "../../access/namespaces.ts";
import type { ClusterState } from "../model.ts";
import { persistentVolumeOf } from "../named-volumes/model.ts";
import type { NamedVolume } from "../named-volumes/types.ts";
import { BACKUP_PRUNE_INTERVAL_MS, VOLUME_BACKUP_RETRY_MS, VOLUME_BACKUP_STALE_GRACE_MS } from "./limits.ts";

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

/** Null unless the namespace's backups have reached its limit. */
export function backupLimitText({ name, policy, backupsMb = 0 }: Namespace): string | null {
  const maximum = policy.max?.backups ?? Number.POSITIVE_INFINITY;
  const remedy = "Delete backups with `tepui volume backups NAME --rm ID`";
  return backupsMb < maximum ? null : limitMessage(name, "backups", maximum, remedy);
}

/**
 * A prune that is `due` waits for an idle repository. An `urgent` one also keeps new backups from starting. A restore of
 * the masters may bring back a shorter retention, so it starts a new interval in which users can correct that.
 */
export function pruneUrgency(state: ClusterState, wallMs: number): "none" | "due" | "urgent" {
  const { backupRepository: repository, restore } = state;
  if (repository === undefined) return "none";
  const ageOf = (at = Number.NEGATIVE_INFINITY) => Math.abs(wallMs - at) / BACKUP_PRUNE_INTERVAL_MS;
  const intervals = Math.min(ageOf(repository.prunedAt), ageOf(restore?.at));
  if (repository.isPruneRequested === true || intervals >= 4) return "urgent";
  return intervals >= 1 ? "due" : "none";
}
