// The events of the backups of named volumes. They have no effects: the leader's scheduler reads the state.

import { assertDefined } from "../../kernel/assert.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import { type EventKinds, preserveNothing } from "../event-kinds/event-kind.ts";
import type { EventOf } from "../events.ts";
import type { ClusterState } from "../model.ts";
import {
  agentEffects,
  isInitialized,
  label,
  preserveVolume,
  putVolume,
  volumeOf,
} from "../named-volumes/labels.ts";
import { findNamedVolume, namedVolumeId } from "../named-volumes/model.ts";
import { indexImages, rbdEffects } from "../named-volumes/rbd/lists.ts";
import type { NamedVolume, VolumeName, VolumeRestore } from "../named-volumes/types.ts";
import { changeNamespace } from "../namespaces/evolve.ts";
import { BACKUP_CHECK_EVENTS } from "./check-events.ts";
import { forgetBackups, putRecord, repositoryOf, settingsOf } from "./records.ts";
import type { BackupOutcome, BackupRepository } from "./types.ts";

const OF_REPOSITORY = { since: 11, preserve: preserveNothing };
const OF_VOLUME = {
  since: 11,
  preserve: (cow: CopyOnWrite) => cow.namedVolumes(),
};
const subjects = (event: VolumeName) => [label(event)];

export const VOLUME_BACKUP_EVENTS = {
  ...BACKUP_CHECK_EVENTS,
  BackupRepositoryChanged: {
    ...OF_REPOSITORY,
    evolve: (state, { repository }, wall) => {
      const before =
        state.backupRepository?.location === repository?.location ? state.backupRepository : undefined;
      const { pruning, deletedIds = [] } = before ?? {};
      const kept = { ...deletions(deletedIds), ...healthOf(before), ...(pruning && { pruning }) };
      if (repository === null) delete state.backupRepository;
      else state.backupRepository = { ...repository, prunedAt: wall, ...kept };
    },
    text: (e) => e.repository?.location ?? "removed",
    subjects: (e) => (e.repository === null ? [] : [e.repository.location]),
  },
  BackupPruneRequested: {
    ...OF_REPOSITORY,
    evolve: (state) => {
      state.backupRepository = { ...repositoryOf(state), isPruneRequested: true };
    },
    text: () => "of the backup repository",
    subjects: () => [],
  },
  BackupPruneStarted: {
    ...OF_REPOSITORY,
    since: 12,
    evolve: (state, { agentId }) => {
      const repository = repositoryOf(state);
      const pruning = { agentId, turn: state.eventCount, deletions: repository.deletedIds?.length ?? 0 };
      state.backupRepository = { ...repository, pruning };
    },
    text: (e) => `on ${e.agentId}`,
  },
  BackupPruneFinished: {
    ...OF_REPOSITORY,
    evolve: (state, { error, removed = 0 }, wall) => {
      const before = repositoryOf(state);
      const { deletedIds = [] } = before;
      const failure = error === null ? {} : { pruneError: error };
      const kept = { ...deletions(deletedIds.slice(removed)), ...healthOf(before) };
      state.backupRepository = { ...settingsOf(before), prunedAt: wall, ...failure, ...kept };
    },
    text: (e) => e.error ?? "succeeded",
  },
  BackupsMeasured: {
    ...OF_REPOSITORY,
    evolve: (state, { namespace, sizeMb }) =>
      changeNamespace(state, namespace, () => ({ backupsMb: sizeMb })),
    text: (e) => `${e.namespace}: ${e.sizeMb} MB`,
  },
  VolumeBackupsDeleted: {
    ...OF_VOLUME,
    evolve: backupsDeleted,
    text: (e) => `${label(e)}: ${e.ids.length === 1 ? e.ids.join() : `${e.ids.length} backups`}`,
    subjects,
  },
  VolumeBackupConfigured: {
    ...OF_VOLUME,
    evolve: (state, event, wall) => {
      const volume = volumeOf(state, event);
      const { policy } = event;
      const before = volume.backups;
      const since = before?.policy.intervalMs === policy.intervalMs ? before.since : wall;
      putRecord(state, { ...volume, backups: { turn: state.eventCount, ...before, policy, since } });
    },
    text: (e) =>
      `${label(e)}, ${e.policy.intervalMs === null ? "on request" : `every ${e.policy.intervalMs / 1_000} s`}`,
    subjects,
  },
  VolumeBackupRequested: {
    ...OF_VOLUME,
    evolve: (state, event) => {
      const volume = volumeOf(state, event);
      putRecord(state, { ...volume, backups: { ...backupsOf(volume), request: state.eventCount } });
    },
    text: label,
    subjects,
  },
  VolumeBackupFinished: {
    ...OF_VOLUME,
    evolve: backupFinished,
    text: (e) => `${label(e)}: ${"error" in e.outcome ? e.outcome.error : e.outcome.backupId}`,
  },
  VolumeRestoreStarted: {
    ...OF_VOLUME,
    evolve: (state, event) => {
      const { backupId, place, replaces } = event;
      putRestore(state, volumeOf(state, event), { phase: "running", backupId, place, replaces });
    },
    preserve: (cow, event) => preserveVolume(cow, event, event.place),
    effects: ({ place }, state) => (place.rbd === undefined ? [] : rbdEffects(state, place.agentId)),
    text: (e) => `${label(e)} from ${e.backupId} on ${e.place.agentId}`,
    subjects,
  },
  VolumeRestoreFailed: {
    ...OF_VOLUME,
    evolve: (state, event) => {
      const volume = volumeOf(state, event);
      putRestore(state, volume, { ...restoreOf(volume), phase: "failed", error: event.error });
    },
    preserve: preserveVolume,
    text: (e) => `${label(e)}: ${e.error}`,
  },
  VolumeRestored: {
    since: 11,
    evolve: volumeRestored,
    preserve: (cow, event) => preserveVolume(cow, event, findNamedVolume(cow.state, event)?.restore?.place),
    effects: ({ owner, name, keptAs }, state) =>
      (keptAs === null ? [name] : [keptAs, name]).flatMap((each) =>
        agentEffects({ owner, name: each }, state),
      ),
    text: (e) => `${label(e)}${e.keptAs === null ? "" : `; its former data is ${e.keptAs}`}`,
  },
} satisfies Partial<EventKinds>;

function putRestore(state: ClusterState, volume: NamedVolume, restore: VolumeRestore): void {
  indexImages(state, volume.id, { ...volume, restore });
  putRecord(state, { ...volume, restore });
}

function deletions(deletedIds: readonly string[]) {
  return deletedIds.length === 0 ? {} : { deletedIds };
}

function healthOf(repository: BackupRepository | undefined) {
  const { since, check, isCheckRequested, damage } = repository ?? {};
  return {
    ...(since !== undefined && { since }),
    ...(check && { check }),
    ...(isCheckRequested && { isCheckRequested }),
    ...(damage && { damage }),
  };
}

function backupsDeleted(state: ClusterState, event: EventOf<"VolumeBackupsDeleted">): void {
  const repository = repositoryOf(state);
  state.backupRepository = { ...repository, deletedIds: [...(repository.deletedIds ?? []), ...event.ids] };
  const volume = findNamedVolume(state, event);
  if (volume === undefined) return;
  const { verification, ...unverified } = volume;
  const rest = event.ids.includes(verification?.backupId ?? "") ? unverified : volume;
  if (rest !== volume) putRecord(state, rest);
  forgetBackups(state, rest, new Set(event.ids));
}

function backupFinished(state: ClusterState, event: EventOf<"VolumeBackupFinished">, at: WallMillis): void {
  const volume = volumeOf(state, event);
  const { request, failure: _failure, ...rest } = backupsOf(volume);
  const { outcome } = event;
  const backups = {
    ...rest,
    turn: state.eventCount,
    // A request that arrived during this backup needs a backup of its own.
    ...(request === undefined || request === event.request ? {} : { request }),
    ...("error" in outcome ? { failure: { at, ...outcome } } : succeeded(outcome, at)),
  };
  putRecord(state, { ...volume, backups });
}

function succeeded({ drop, ...result }: Exclude<BackupOutcome, { error: string }>, at: WallMillis) {
  return { newest: { at, ...result }, ...(drop && { drop: { at, ...drop } }) };
}

function volumeRestored(state: ClusterState, event: EventOf<"VolumeRestored">): void {
  const before = volumeOf(state, event);
  const { keptAs, differences } = event;
  if (keptAs !== null) {
    const { backups: _backups, restore: _restore, verification: _verification, ...former } = before;
    const kept = { ...former, name: keptAs, id: namedVolumeId({ owner: before.owner, name: keptAs }) };
    putVolume(state, kept, isInitialized(state, kept));
  }
  const restore = {
    ...restoreOf(before),
    phase: "done",
    ...(keptAs !== null && { keptAs }),
    ...(differences !== undefined && { differences }),
  } as const;
  const { rbd: _rbd, ...rest } = withoutDrop(before, restore.backupId);
  putVolume(state, { ...rest, ...restore.place, users: [], restore }, true);
}

/** Restoring the backup from before a drop in size answers that problem. */
function withoutDrop(volume: NamedVolume, backupId: string): NamedVolume {
  if (volume.backups?.drop?.backupId !== backupId) return volume;
  const { drop: _drop, ...backups } = volume.backups;
  return { ...volume, backups };
}

const backupsOf = (volume: NamedVolume) => assertDefined(volume.backups, "backup policy", { id: volume.id });
const restoreOf = (volume: NamedVolume) => assertDefined(volume.restore, "volume restore", { id: volume.id });
