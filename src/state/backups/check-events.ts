// The events that record what is known about the health of the backups.
import { assertDefined } from "../../kernel/assert.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { EventOf } from "../events.ts";
import type { ClusterState } from "../model.ts";
import { label, volumeOf } from "../named-volumes/labels.ts";
import type { VolumeName } from "../named-volumes/types.ts";
import { forgetBackups, putRecord, repositoryOf, settingsOf } from "./records.ts";

const OF_REPOSITORY = { since: 12, preserve: preserveNothing };
const OF_VOLUMES = { ...OF_REPOSITORY, preserve: (cow: CopyOnWrite) => cow.namedVolumes() };
const subjects = (event: VolumeName) => [label(event)];

export const BACKUP_CHECK_EVENTS = {
  BackupRepositoryReplaced: {
    ...OF_VOLUMES,
    evolve: repositoryReplaced,
    text: () => "no volume has a backup in it yet",
  },
  BackupCheckRequested: {
    ...OF_REPOSITORY,
    evolve: (state) => {
      state.backupRepository = { ...repositoryOf(state), isCheckRequested: true };
    },
    text: () => "of all data in the backup repository",
  },
  BackupCheckFinished: {
    ...OF_REPOSITORY,
    evolve: checkFinished,
    text: (e) => e.error ?? `read ${e.isFull ? "all" : "a part"} of the data`,
  },
  BackupDamageChanged: {
    ...OF_VOLUMES,
    evolve: damageChanged,
    text: (e) => e.damage?.error ?? "none",
  },
  VolumeVerificationRequested: {
    ...OF_VOLUMES,
    evolve: (state, event) => {
      const verification = { backupId: event.backupId, request: state.eventCount };
      putRecord(state, { ...volumeOf(state, event), verification });
    },
    text: (e) => `${label(e)}: ${e.backupId}`,
    subjects,
  },
  VolumeVerificationFinished: {
    ...OF_VOLUMES,
    evolve: (state, event, at) => {
      const volume = volumeOf(state, event);
      const verification = assertDefined(volume.verification, "verification", { id: volume.id });
      putRecord(state, { ...volume, verification: { ...verification, result: { at, error: event.error } } });
    },
    text: (e) => `${label(e)}: ${e.error ?? "succeeded"}`,
  },
  VolumeVerificationCanceled: {
    ...OF_VOLUMES,
    evolve: (state, event) => {
      const { verification: _verification, ...volume } = volumeOf(state, event);
      putRecord(state, volume);
    },
    text: label,
  },
  VolumeSizeAccepted: {
    ...OF_VOLUMES,
    evolve: (state, event) => {
      const volume = volumeOf(state, event);
      const { drop: _drop, ...backups } = assertDefined(volume.backups, "backup policy", { id: volume.id });
      putRecord(state, { ...volume, backups });
    },
    text: label,
    subjects,
  },
} satisfies Partial<EventKinds>;

/** A new turn discards the result of a backup that is still being written to the former repository. */
function repositoryReplaced(state: ClusterState): void {
  const before = repositoryOf(state);
  state.backupRepository = { ...settingsOf(before), prunedAt: before.prunedAt, since: state.eventCount };
  for (const { verification, ...volume } of [...state.namedVolumes.values()]) {
    if (verification !== undefined) putRecord(state, volume);
    if (volume.backups === undefined) continue;
    const { newest: _newest, failure: _failure, drop: _drop, ...backups } = volume.backups;
    putRecord(state, { ...volume, backups: { ...backups, turn: state.eventCount } });
  }
}

function checkFinished(
  state: ClusterState,
  { isFull, error }: EventOf<"BackupCheckFinished">,
  at: WallMillis,
): void {
  const { isCheckRequested, ...repository } = repositoryOf(state);
  const partsRead = (repository.check?.partsRead ?? 0) + Number(!isFull && error === null);
  const check = { at, turn: state.eventCount, partsRead, ...(error !== null && { error }) };
  state.backupRepository = { ...repository, ...(isCheckRequested && !isFull && { isCheckRequested }), check };
}

function damageChanged(
  state: ClusterState,
  { damage }: EventOf<"BackupDamageChanged">,
  wall: WallMillis,
): void {
  const { damage: before, ...repository } = repositoryOf(state);
  const at = before?.at ?? wall;
  state.backupRepository = damage === null ? repository : { ...repository, damage: { at, ...damage } };
  const ids = new Set(damage?.backupIds);
  for (const volume of [...state.namedVolumes.values()]) forgetBackups(state, volume, ids);
}
