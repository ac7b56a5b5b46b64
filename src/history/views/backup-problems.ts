// The problems of the backups of named volumes.
import { isBackupFailing, isBackupStale } from "../../state/backups/model.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";

const VIEW = { view: "volumes" } as const;

export function backupProblems(state: ClusterState, wallMs: number) {
  const { pruneError, prunedAt = 0 } = state.backupRepository ?? {};
  const text = `Old backups of volumes were not deleted: ${pruneError}.`;
  const prune = { kind: "backup-prune-failed", severity: "warning", text, since: prunedAt, ...VIEW } as const;
  return [
    ...[...state.namedVolumes.values()].flatMap((volume) => problemOf(state, volume, wallMs) ?? []),
    ...(pruneError === undefined ? [] : [prune]),
  ];
}

function problemOf(state: ClusterState, volume: NamedVolume, wallMs: number) {
  const { name, backups } = volume;
  if (backups === undefined) return undefined;
  const { failure, newest, since } = backups;
  const cause = failure === undefined ? "" : `: ${failure.error}`;
  if (isBackupStale(state, volume, wallMs)) {
    const text = `Volume ${name} has no recent backup${cause}.`;
    return {
      kind: "volume-backup-stale",
      severity: "critical",
      text,
      since: newest?.at ?? since,
      ...VIEW,
    } as const;
  }
  if (failure === undefined || !isBackupFailing(volume)) return undefined;
  const text = `The last backup of volume ${name} failed${cause}.`;
  return { kind: "volume-backup-failed", severity: "warning", text, since: failure.at, ...VIEW } as const;
}
