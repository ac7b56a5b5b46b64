// Volumes on Ceph. The log assigns each image to one agent, and records the one Ceph client that may write to it.

import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { agentName } from "../../../kernel/agents/name.ts";
import type { AgentId } from "../../../kernel/ids.ts";
import { poolSpaceText } from "../../../kernel/volumes/rbd.ts";
import { nameOfAgent } from "../../lookups.ts";
import type { Agent, ClusterState } from "../../model.ts";
import { unfilteredState } from "../../visibility/unfiltered.ts";
import type { CephHealth, NamedVolume, RbdState, VolumeName, VolumePlace } from "../types.ts";

const HEALTHY: CephHealth = { space: "available", excludedAgentIds: [] };

/** Reads the unfiltered state, because the filter hides Ceph from members whose tasks depend on it. */
export function cephHealthOf(state: ClusterState): CephHealth {
  return unfilteredState(state).ceph?.health ?? HEALTHY;
}

/** Why the agent gets no Ceph volumes, as a phrase that follows its name. */
export function rbdRefusal(state: ClusterState, agent: Agent): string | undefined {
  const isExcluded = cephHealthOf(state).excludedAgentIds.includes(agent.id);
  return (
    lackingSupport(agent) ??
    (isExcluded ? "cannot reach Ceph, although another agent can: check its network" : undefined)
  );
}

export function lackingSupport({ spec }: Agent): string | undefined {
  return spec.takesRbd
    ? undefined
    : "cannot attach Ceph volumes: install ceph-common there, restart the agent, and run `tepui doctor`";
}

export type RbdPlace = VolumePlace & { readonly rbd: RbdState };

/** Several clusters may share a pool. */
export function imagePrefix({ clusterId }: ClusterState): string {
  return `tepui-${clusterId}-`;
}

/** Starts the names of all images that were created for a volume's name, so that one listing of the pool finds them. */
export function volumeImagePrefix(state: ClusterState, { owner, name }: VolumeName): string {
  const digest = bytesToHex(sha256(utf8ToBytes(JSON.stringify([owner, name]))));
  return `${imagePrefix(state)}${digest.slice(0, 20)}-`;
}

export function isRbd<Place extends VolumePlace>(place: Place): place is Place & RbdPlace {
  return place.rbd !== undefined;
}

/** The volume's own image, and the one that a running restore fills. */
export function imagesOfVolume(volume: NamedVolume | undefined): readonly RbdPlace[] {
  const places = [volume, volume?.restore?.phase === "running" ? volume.restore.place : undefined];
  return places.flatMap((place) => (place && isRbd(place) && place.persistenceId !== "" ? place : []));
}

export interface VolumeImage {
  readonly volume: NamedVolume;
  readonly place: RbdPlace;
}

/** Reads all volumes of the cluster. */
export function allImages({ namedVolumes }: ClusterState): readonly VolumeImage[] {
  return [...namedVolumes.values()].flatMap(withImages);
}

export function imagesOn({ agents, namedVolumes }: ClusterState, agentId: AgentId): readonly VolumeImage[] {
  return (agents.get(agentId)?.rbdVolumes ?? [])
    .flatMap((id) => namedVolumes.get(id) ?? [])
    .flatMap(withImages)
    .filter(({ place }) => place.agentId === agentId);
}

function withImages(volume: NamedVolume): readonly VolumeImage[] {
  return imagesOfVolume(volume).map((place) => ({ volume, place }));
}

/** Without the targets of restores. */
export function rbdVolumesOn(state: ClusterState, agentId: AgentId): readonly NamedVolume[] {
  return imagesOn(state, agentId).flatMap(({ volume, place }) => (place === volume ? volume : []));
}

/** False if the agent was removed, even if it has registered again since. */
export function isAssigned(state: ClusterState, { agentId, persistenceId }: VolumePlace): boolean {
  return imagesOn(state, agentId).some(({ place }) => place.persistenceId === persistenceId);
}

/** A disconnected agent counts, so that neither its restart nor a failover leads to a fence. */
export function isReachable(agent: Agent | undefined): agent is Agent {
  return agent !== undefined && agent.connection.kind !== "unreachable";
}

/** The former agent, while it can still write its cached data and release the image. */
export function releasingAgent({ agents }: ClusterState, { agentId, rbd }: VolumePlace): Agent | undefined {
  const former = rbd?.holder == null ? undefined : agents.get(rbd.holder.agentId);
  return isReachable(former) && former.id !== agentId && former.id !== rbd?.stalledOn ? former : undefined;
}

/** Why the tasks that were launched with a Ceph volume cannot start yet or cannot write, or why it cannot grow. */
export function mountObstacle(state: ClusterState, volume: NamedVolume): string | undefined {
  const { name, agentId, rbd } = volume;
  const agent = nameOfAgent(state, volume);
  if (!isReachable(state.agents.get(agentId))) return undefined;
  if (rbd?.isStalled && cephHealthOf(state).space === "full")
    return `The volume "${name}" waits, because ${poolSpaceText(rbd.pool, "full")}`;
  if (rbd?.isStalled)
    return `The Ceph volume "${name}" is stalled on agent ${agent}: ${rbd.problem}. Its tasks move if another agent reaches Ceph and can run them`;
  if (rbd?.problem !== undefined)
    return `The Ceph volume "${name}" has a problem on agent ${agent}: ${rbd.problem}`;
  const former = releasingAgent(state, volume);
  return (
    former && `Agent ${agent} waits for agent ${agentName(former.spec)} to release the Ceph volume "${name}"`
  );
}
