// Keeps the labels of the agents' persistent volumes in step with the named volumes. Agents know a volume only by them.
import { assertDefined } from "../../kernel/assert.ts";
import type { CopyOnWrite } from "../checkpoint/copy-on-write.ts";
import type { Effect } from "../effects.ts";
import { preserveAgent, volumesEffects } from "../event-kinds/agents.ts";
import { agentOf } from "../lookups.ts";
import type { AgentVolume, ClusterState } from "../model.ts";
import { findNamedVolume, persistentVolumeOf } from "./model.ts";
import { isMoving, sidesOf } from "./moves/model.ts";
import { indexImages, rbdEffects } from "./rbd/lists.ts";
import { imagesOfVolume } from "./rbd/model.ts";
import type { NamedVolume, VolumeName, VolumePlace } from "./types.ts";

/** Stores the volume, and labels its copies on the agents that still have them. */
export function putVolume(state: ClusterState, volume: NamedVolume, initialized: boolean): void {
  indexImages(state, volume.id, volume);
  state.namedVolumes.set(volume.id, volume.rbd ? { ...volume, rbd: { ...volume.rbd, initialized } } : volume);
  const { owner, name } = volume;
  const limit = volume.isLimited && { limitMb: volume.sizeMb };
  const named = { owner, name, initialized, ...limit };
  if (!isMoving(volume)) {
    setLabels(state, volume, { named });
    return;
  }
  const sides = sidesOf(volume);
  const move = {
    id: volume.move.id,
    owner,
    name,
    phase: volume.move.phase,
    copyId: sides.target.persistenceId,
  };
  for (const side of ["source", "target"] as const)
    setLabels(state, sides[side], {
      ...(sides[side] === volume && { named }),
      move: { ...move, side, ...limit },
    });
}

export function deleteVolume(state: ClusterState, id: string): void {
  indexImages(state, id);
  state.namedVolumes.delete(id);
}

function setLabels(
  state: ClusterState,
  place: VolumePlace,
  labels: Pick<AgentVolume, "named" | "move">,
): void {
  const persistent = persistentVolumeOf(state, place);
  if (persistent === undefined) return;
  const { move: _, ...rest } = persistent;
  const next = { ...rest, ...labels };
  if (labels.named === undefined) delete next.named;
  const agent = agentOf(state, place.agentId);
  agent.volumes = (agent.volumes ?? []).map((each) => (each === persistent ? next : each));
}

export function isInitialized(state: ClusterState, place: VolumePlace): boolean {
  return place.rbd?.initialized ?? persistentVolumeOf(state, place)?.named?.initialized === true;
}

/** @param added a copy that the event adds */
export function preserveVolume(cow: CopyOnWrite, name: VolumeName, added?: VolumePlace): void {
  cow.namedVolumes();
  const volume = findNamedVolume(cow.state, name);
  for (const place of [volume, volume?.move?.other, added, ...imagesOfVolume(volume)])
    if (place) preserveAgent(cow, place.agentId);
}

/** Sends their lists to the agents that have a copy of the volume. */
export function agentEffects(name: VolumeName, state: ClusterState): readonly Effect[] {
  const volume = volumeOf(state, name);
  const local = [volume, volume.move?.other].flatMap((place) =>
    place !== undefined && !place.rbd && state.agents.has(place.agentId)
      ? volumesEffects(state, place.agentId)
      : [],
  );
  return [...local, ...imagesOfVolume(volume).flatMap(({ agentId }) => rbdEffects(state, agentId))];
}

export function volumeOf(state: ClusterState, { owner, name }: VolumeName): NamedVolume {
  return assertDefined(findNamedVolume(state, { owner, name }), "named volume", { owner, name });
}

export function label({ owner, name }: VolumeName): string {
  return owner === "" ? name : `${name} of ${owner}`;
}
