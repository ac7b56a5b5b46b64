// The problems of the backups of named volumes.

import { sizeDropText } from "../../kernel/volumes/backup-texts.ts";
import { lacksMasters, unscheduledVolumes } from "../../state/backups/defaults.ts";
import { backupLimitText, isBackupFailing, isBackupStale } from "../../state/backups/model.ts";
import type { BackupRepository } from "../../state/backups/types.ts";
import type { ClusterState } from "../../state/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import { unfilteredState } from "../../state/visibility/unfiltered.ts";
import type { Problem } from "./problem.ts";
import { problem } from "./problem.ts";

const NO_MASTERS =
  "The backup repository gets no backups of the masters: set an S3 repository with `tepui volume repository`, or set it again with `--no-include-masters` if you copy them yourself";

export function backupProblems(state: ClusterState, wallMs: number): readonly Problem[] {
  return [
    ...state.namedVolumes.values().flatMap((volume) => problemsOfVolume(state, volume, wallMs)),
    ...scheduleProblems(state, wallMs),
    ...(state.backupRepository === undefined ? [] : repositoryProblems(state.backupRepository)),
  ];
}

/** What gets no backups. */
function* scheduleProblems(state: ClusterState, wallMs: number): Generator<Problem> {
  // A member does not see the repository, but decides about the schedules.
  for (const { id, name, rbd, backups, createdAt } of unscheduledVolumes(unfilteredState(state), wallMs)) {
    // The leader is about to schedule a Ceph volume that has no policy.
    if (!state.namedVolumes.has(id) || (rbd !== undefined && backups === undefined)) continue;
    const text = `Volume ${name} has no scheduled backups: run \`tepui volume backup ${name}\` with \`--every 1h\`, or with \`--every never\` if it needs none`;
    yield problem("volume-not-backed-up", text, { since: createdAt });
  }
  if (lacksMasters(state)) yield problem("masters-not-backed-up", NO_MASTERS);
  for (const namespace of state.namespaces.values()) {
    // A limit of 0 turns backups off, which is no problem of its own.
    const text = (namespace.backupsMb ?? 0) > 0 ? backupLimitText(namespace) : null;
    if (text !== null) yield problem("backup-limit", text);
  }
}

function* repositoryProblems({ pruneError, prunedAt, check, damage }: BackupRepository): Generator<Problem> {
  if (damage !== undefined) {
    const text = `The backup repository is damaged (see tepui volume repository): ${damage.error}`;
    yield problem("backup-damaged", text, { since: damage.at });
  }
  if (check?.error !== undefined)
    yield problem("backup-check-failed", `The backup repository was not checked: ${check.error}`, {
      since: check.at,
    });
  if (pruneError !== undefined)
    yield problem("backup-prune-failed", `Old backups of volumes were not deleted: ${pruneError}`, {
      since: prunedAt,
    });
}

function* problemsOfVolume(state: ClusterState, volume: NamedVolume, wallMs: number): Generator<Problem> {
  const { name, backups, verification } = volume;
  if (verification?.result?.error != null) {
    const text = `Backup ${verification.backupId} of volume ${name} failed its verification: ${verification.result.error}`;
    yield problem("volume-backup-unverified", text, { since: verification.result.at });
  }
  if (backups === undefined) return;
  const { failure, newest, since, drop } = backups;
  if (drop !== undefined) yield problem("volume-shrunk", sizeDropText(name, drop), { since: drop.at });
  const cause = failure === undefined ? "" : `: ${failure.error}`;
  if (isBackupStale(state, volume, wallMs))
    yield problem("volume-backup-stale", `Volume ${name} has no recent backup${cause}`, {
      since: newest?.at ?? since,
    });
  else if (failure !== undefined && isBackupFailing(volume))
    yield problem("volume-backup-failed", `The last backup of volume ${name} failed${cause}`, {
      since: failure.at,
    });
}
