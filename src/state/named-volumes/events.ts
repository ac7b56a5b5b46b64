// The events of named volumes.

import { assertDefined } from "../../kernel/assert.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import { preserveAgent, volumesEffects } from "../event-kinds/agents.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import { noEffects } from "../event-kinds/receivers.ts";
import type { EventOf } from "../events.ts";
import { agentOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { creationTime } from "../restore/model.ts";
import {
  findNamedVolume,
  liveUsers,
  NAMED_VOLUMES_SINCE,
  namedVolumeId,
  persistentVolumeOf,
  VOLUME_LIMITS_SINCE,
} from "./model.ts";
import type { NamedVolume, VolumeName } from "./types.ts";

export const VOLUME_EVENTS = {
  VolumeCreated: {
    since: NAMED_VOLUMES_SINCE,
    evolve: volumeCreated,
    preserve: (cow, { agentId }) => {
      cow.namedVolumes();
      preserveAgent(cow, agentId);
    },
    effects: ({ agentId }, state) => volumesEffects(state, agentId),
    text: (e) => `${label(e)} on ${e.agentId}, ${e.sizeMb} MB`,
    subjects: (e) => [label(e)],
  },
  VolumeMounted: {
    since: NAMED_VOLUMES_SINCE,
    evolve: volumeMounted,
    preserve: (cow) => cow.namedVolumes(),
    effects: noEffects,
    text: (e) => `${label(e)} by ${e.users.map(({ taskId }) => taskId).join(", ")}`,
  },
  VolumeInitialized: {
    since: NAMED_VOLUMES_SINCE,
    evolve: (state, event) => labelPersistentVolume(state, volumeOf(state, event), true),
    preserve: preserveAgentOf,
    effects: (event, state) => volumesEffects(state, volumeOf(state, event).agentId),
    text: label,
  },
  VolumeAdopted: {
    since: NAMED_VOLUMES_SINCE,
    evolve: volumeAdopted,
    preserve: (cow, { name, from = "" }) => {
      cow.namedVolumes();
      preserveAgentOf(cow, { owner: from, name });
    },
    effects: (event, state) => {
      const { agentId } = volumeOf(state, event);
      return state.agents.has(agentId) ? volumesEffects(state, agentId) : [];
    },
    text: label,
  },
  VolumeResized: {
    since: VOLUME_LIMITS_SINCE,
    evolve: volumeResized,
    preserve: (cow, event) => {
      cow.namedVolumes();
      preserveAgentOf(cow, event);
    },
    effects: (event, state) => volumesEffects(state, volumeOf(state, event).agentId),
    text: (e) => `${label(e)} to ${e.sizeMb} MB`,
    subjects: (e) => [label(e)],
  },
  VolumeRemoved: {
    since: NAMED_VOLUMES_SINCE,
    evolve: (state, event) => void state.namedVolumes.delete(namedVolumeId(event)),
    preserve: (cow) => cow.namedVolumes(),
    effects: noEffects,
    text: label,
    subjects: (e) => [label(e)],
  },
} satisfies Partial<EventKinds>;

function volumeCreated(state: ClusterState, event: EventOf<"VolumeCreated">, wall: WallMillis): void {
  const createdAt = creationTime(state, state.agents.get(event.agentId), wall);
  const { owner, name, agentId, hostname, persistenceId, sizeMb, isLimited } = event;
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
  };
  state.namedVolumes.set(id, volume);
  labelPersistentVolume(state, volume, false);
}

function volumeResized(state: ClusterState, event: EventOf<"VolumeResized">): void {
  const volume: NamedVolume = { ...volumeOf(state, event), sizeMb: event.sizeMb, isLimited: true };
  state.namedVolumes.set(volume.id, volume);
  labelPersistentVolume(state, volume, persistentVolumeOf(state, volume)?.named?.initialized === true);
}

function volumeMounted(state: ClusterState, event: EventOf<"VolumeMounted">): void {
  const volume = volumeOf(state, event);
  const added = new Set(event.users.map(({ frameworkId, taskId }) => `${frameworkId} ${taskId}`));
  const others = liveUsers(state, volume).filter((user) => !added.has(`${user.frameworkId} ${user.taskId}`));
  state.namedVolumes.set(volume.id, { ...volume, users: [...others, ...event.users] });
}

function volumeAdopted(state: ClusterState, { owner, name, from = "" }: EventOf<"VolumeAdopted">): void {
  const before = volumeOf(state, { owner: from, name });
  const volume = { ...before, id: namedVolumeId({ owner, name }), owner };
  state.namedVolumes.delete(before.id);
  state.namedVolumes.set(volume.id, volume);
  const named = persistentVolumeOf(state, volume)?.named;
  if (named !== undefined) labelPersistentVolume(state, volume, named.initialized);
}

/** The agent finds a task's volume by this label. */
function labelPersistentVolume(state: ClusterState, volume: NamedVolume, initialized: boolean): void {
  const agent = agentOf(state, volume.agentId);
  const persistent = persistentVolumeOf(state, volume);
  const named = {
    owner: volume.owner,
    name: volume.name,
    initialized,
    ...(volume.isLimited && { limitMb: volume.sizeMb }),
  };
  agent.volumes = (agent.volumes ?? []).map((each) => (each === persistent ? { ...each, named } : each));
}

function preserveAgentOf(cow: CopyOnWrite, name: VolumeName): void {
  const volume = findNamedVolume(cow.state, name);
  if (volume !== undefined) preserveAgent(cow, volume.agentId);
}

function volumeOf(state: ClusterState, { owner, name }: VolumeName): NamedVolume {
  return assertDefined(findNamedVolume(state, { owner, name }), "named volume", { owner, name });
}

function label({ owner, name }: VolumeName): string {
  return owner === "" ? name : `${name} of ${owner}`;
}
