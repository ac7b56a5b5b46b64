// The problems of the backups of named volumes.
import type { Namespace } from "../../access/namespaces.ts";
import { backupLimitText, isBackupFailing, isBackupStale } from "../../state/backups/model.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";

const VIEW = { view: "volumes" } as const;

export function backupProblems(state: ClusterState, wallMs: number) {
  const { pruneError, prunedAt = 0 } = state.backupRepository ?? {};
  const text = `Old backups of volumes were not deleted: ${pruneError}.`;
  const prune = { kind: "backup-prune-failed", severity: "warning", text, since: prunedAt, ...VIEW } as const;
  return [
    ...[...state.namedVolumes.values()].flatMap((volume) => problemOf(state, volume, wallMs) ?? []),
    ...[...state.namespaces.values()].flatMap((namespace) => limitProblemOf(namespace) ?? []),
    ...(pruneError === undefined ? [] : [prune]),
  ];
}

/** A limit of 0 turns backups off, which is no problem of its own. */
function limitProblemOf(namespace: Namespace) {
  const text = (namespace.backupsMb ?? 0) > 0 ? backupLimitText(namespace) : null;
  return text === null ? undefined : ({ kind: "backup-limit", severity: "warning", text, ...VIEW } as const);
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
