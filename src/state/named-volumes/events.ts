// The events of named volumes.

import type { WallMillis } from "../../kernel/ids.ts";
import { preserveAgent } from "../event-kinds/agents.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import type { EventOf } from "../events.ts";
import { agentResourcesConverted } from "../evolve/agents.ts";
import { agentOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { creationTime } from "../restore/model.ts";
import { persistentDisk, unreservedDisk } from "./disk.ts";
import {
  agentEffects,
  deleteVolume,
  isInitialized,
  label,
  preserveVolume,
  putVolume,
  volumeOf,
} from "./labels.ts";
import { liveUsers, namedVolumeId, persistentVolumeOf } from "./model.ts";
import { MOVE_EVENTS } from "./moves/events.ts";
import { RBD_EVENTS } from "./rbd/events.ts";
import type { NamedVolume } from "./types.ts";

export const VOLUME_EVENTS = {
  VolumeCreated: {
    since: 8,
    evolve: volumeCreated,
    preserve: (cow, { agentId }) => {
      cow.namedVolumes();
      preserveAgent(cow, agentId);
    },
    effects: agentEffects,
    text: (e) => `${label(e)} on ${e.agentId}, ${e.sizeMb} MB${e.rbd ? " on Ceph" : ""}`,
    subjects: (e) => [label(e)],
  },
  VolumeMounted: {
    since: 8,
    evolve: volumeMounted,
    preserve: (cow) => cow.namedVolumes(),
    text: (e) => `${label(e)} by ${e.users.map(({ taskId }) => taskId).join(", ")}`,
  },
  VolumeInitialized: {
    since: 8,
    evolve: (state, event) => putVolume(state, volumeOf(state, event), true),
    preserve: preserveVolume,
    effects: agentEffects,
    text: label,
  },
  VolumeAdopted: {
    since: 8,
    evolve: volumeAdopted,
    preserve: (cow, { name, from = "" }) => preserveVolume(cow, { owner: from, name }),
    effects: agentEffects,
    text: label,
  },
  VolumeResized: {
    since: 11,
    evolve: volumeResized,
    preserve: preserveVolume,
    effects: agentEffects,
    text: (e) => `${label(e)} to ${e.sizeMb} MB`,
    subjects: (e) => [label(e)],
  },
  VolumeSpaceChanged: {
    since: 15,
    evolve: (state, event) => {
      const { fullAtMb: _, ...volume } = volumeOf(state, event);
      state.namedVolumes.set(volume.id, event.isNearlyFull ? { ...volume, fullAtMb: volume.sizeMb } : volume);
    },
    preserve: (cow) => cow.namedVolumes(),
    text: (e) => `${label(e)} ${e.isNearlyFull ? "is nearly full" : "has room again"}`,
  },
  VolumeReclaimed: {
    since: 12,
    evolve: volumeReclaimed,
    preserve: (cow, event) => {
      cow.namedVolumes();
      preserveAgent(cow, event.agentId);
      cow.allocator.agents();
      cow.allocator.reserved(persistentDisk({ ...volumeOf(cow.state, event), sizeMb: event.sizeMb }));
    },
    effects: agentEffects,
    text: (e) => `${label(e)} on ${e.agentId}`,
  },
  VolumeSetAside: {
    since: 16,
    evolve: volumeSetAside,
    preserve: preserveVolume,
    effects: ({ owner, keptAs }, state) => agentEffects({ owner, name: keptAs }, state),
    text: (e) => `${label(e)} as ${e.keptAs}`,
    subjects: (e) => [label(e)],
  },
  VolumeRemoved: {
    since: 8,
    evolve: (state, event) => deleteVolume(state, namedVolumeId(event)),
    preserve: preserveVolume,
    text: label,
    subjects: (e) => [label(e)],
  },
  ...MOVE_EVENTS,
  ...RBD_EVENTS,
} satisfies Partial<EventKinds>;

function volumeCreated(state: ClusterState, event: EventOf<"VolumeCreated">, wall: WallMillis): void {
  const createdAt = creationTime(state, state.agents.get(event.agentId), wall);
  const { owner, name, agentId, hostname, persistenceId, sizeMb, isLimited, rbd } = event;
  const id = namedVolumeId(event);
  const volume = {
    id,
    owner,
    name,
    agentId,
    hostname,
    persistenceId,
    sizeMb,
    createdAt,
    users: [],
    ...(isLimited && { isLimited }),
    ...(rbd && { rbd }),
  };
  putVolume(state, volume, rbd?.initialized === true);
}

/** One event does it all: an agent that got a list without the volume's own `since` would replace it with an empty one. */
function volumeReclaimed(state: ClusterState, event: EventOf<"VolumeReclaimed">): void {
  const { agentId, sizeMb, since } = event;
  const { isLimited, ...before } = volumeOf(state, event);
  // A reservation that had to shrink is no limit, because tasks would be killed for data that was within the size.
  const volume = {
    ...before,
    agentId,
    sizeMb,
    users: [],
    ...(isLimited && sizeMb === before.sizeMb && { isLimited }),
  };
  const disk = { consumed: unreservedDisk(sizeMb), converted: persistentDisk(volume) };
  agentResourcesConverted(state, {
    kind: "AgentResourcesConverted",
    agentId,
    operation: "CREATE",
    ...disk,
    by: null,
  });
  const agent = agentOf(state, agentId);
  const created = persistentVolumeOf(state, volume);
  agent.volumes = (agent.volumes ?? []).map((each) =>
    each === created ? { ...each, since, isAdopted: true } : each,
  );
  putVolume(state, volume, event.initialized);
}

function volumeSetAside(state: ClusterState, event: EventOf<"VolumeSetAside">): void {
  const { backups, restore: _restore, verification: _verification, ...before } = volumeOf(state, event);
  const kept = {
    ...before,
    name: event.keptAs,
    id: namedVolumeId({ owner: before.owner, name: event.keptAs }),
    ...(backups && { successor: { name: before.name, policy: backups.policy } }),
  };
  deleteVolume(state, before.id);
  putVolume(state, kept, isInitialized(state, kept));
}

function volumeResized(state: ClusterState, event: EventOf<"VolumeResized">): void {
  const volume: NamedVolume = { ...volumeOf(state, event), sizeMb: event.sizeMb, isLimited: true };
  putVolume(state, volume, isInitialized(state, volume));
}

function volumeMounted(state: ClusterState, event: EventOf<"VolumeMounted">): void {
  const volume = withoutMove(volumeOf(state, event));
  const added = new Set(event.users.map(({ frameworkId, taskId }) => `${frameworkId} ${taskId}`));
  const others = liveUsers(state, volume).filter((user) => !added.has(`${user.frameworkId} ${user.taskId}`));
  state.namedVolumes.set(volume.id, { ...volume, users: [...others, ...event.users] });
}

function withoutMove(volume: NamedVolume): NamedVolume {
  if (volume.rbd === undefined) return volume;
  const { movedFrom: _, ...rbd } = volume.rbd;
  return { ...volume, rbd };
}

function volumeAdopted(state: ClusterState, { owner, name, from = "" }: EventOf<"VolumeAdopted">): void {
  const before = volumeOf(state, { owner: from, name });
  const volume = { ...before, id: namedVolumeId({ owner, name }), owner };
  deleteVolume(state, before.id);
  putVolume(state, volume, isInitialized(state, volume));
}
