// Each agent's list of Ceph volumes: the index that it is built from, and the message that delivers it.
import type { AgentId } from "../../../kernel/ids.ts";
import type { OrphanSearch, RbdAssignment } from "../../../kernel/volumes/rbd.ts";
import type { Effect } from "../../effects.ts";
import { NO_EFFECTS, toAgent } from "../../event-kinds/receivers.ts";
import type { ClusterState } from "../../model.ts";
import type { NamedVolume } from "../types.ts";
import {
  allImages,
  imagesOfVolume,
  imagesOn,
  releasingAgent,
  type VolumeImage,
  volumeImagePrefix,
} from "./model.ts";

/** Updates `Agent.rbdVolumes`. Call it before the record is replaced by `next`, or is deleted. */
export function indexImages(state: ClusterState, id: string, next?: NamedVolume): void {
  const images = imagesOfVolume(next);
  for (const { agentId } of [...imagesOfVolume(state.namedVolumes.get(id)), ...images]) {
    const agent = state.agents.get(agentId);
    if (agent === undefined) continue;
    const others = (agent.rbdVolumes ?? []).filter((each) => each !== id);
    agent.rbdVolumes = images.some((each) => each.agentId === agentId) ? [...others, id] : others;
  }
}

/** Sent even if the list is empty, because the agent may have a volume that another agent has taken over. */
export function rbdEffects(state: ClusterState, agentId: AgentId): readonly Effect[] {
  const agent = state.agents.get(agentId);
  if (agent?.spec.takesRbd !== true || (state.ceph ?? agent.rbdVolumes) === undefined) return NO_EFFECTS;
  const volumes = imagesOn(state, agentId).map((each) => assignmentOf(state, each));
  const config = volumes.length === 0 ? null : (state.ceph?.config ?? null);
  return toAgent(state, agentId, { kind: "rbd-volumes", volumes, config });
}

/** Ends the other agents' waits for this one to release its volumes. */
export function lostHolderEffects(state: ClusterState, agentId: AgentId): readonly Effect[] {
  if (state.agents.get(agentId)?.rbdVolumes === undefined) return NO_EFFECTS;
  const held = allImages(state).filter(({ place }) => place.rbd.holder?.agentId === agentId);
  return [...new Set(held.map(({ place }) => place.agentId))].flatMap((id) => rbdEffects(state, id));
}

export function assignmentOf(state: ClusterState, { volume, place }: VolumeImage): RbdAssignment {
  const { fsid, pool, epoch, initialized, holder } = place.rbd;
  const mayHaveOrphans = state.restore !== undefined && !initialized && place === volume;
  return {
    owner: volume.owner,
    name: volume.name,
    fsid,
    pool,
    image: place.persistenceId,
    sizeMb: place.sizeMb,
    epoch,
    initialized,
    holder: holder?.address ?? null,
    ...(releasingAgent(state, place) && { awaitsRelease: true }),
    ...(place !== volume && { isRestoreTarget: true }),
    ...(mayHaveOrphans && { orphans: orphanSearch(state, volume) }),
  };
}

/** An image that was adopted after the volume's creation still counts as an orphan: it has the data that the tasks expect. */
function orphanSearch(state: ClusterState, volume: NamedVolume): OrphanSearch {
  const prefix = volumeImagePrefix(state, volume);
  const known = (state.ceph?.discarded ?? []).flatMap(({ image }) => (image.startsWith(prefix) ? image : []));
  for (const { id, persistenceId } of state.namedVolumes.values()) {
    if (persistenceId.startsWith(prefix)) known.push(persistenceId);
    if (id === volume.id) break;
  }
  return { prefix, known };
}
