// The resources of a named volume: unreserved root disk, converted into a reserved persistent volume in one step.

import { availableOn, type Resources } from "../../allocator/index.ts";
import { serializeMeta } from "../../placement/resources/metadata.ts";
import type { AgentResourcesConverted } from "../events.ts";
import { AGENT_RESOURCES_MAX } from "../limits.ts";
import { offersOf } from "../lookups.ts";
import type { Agent, ClusterState } from "../model.ts";
import { NAMED_VOLUMES_MAX, NAMED_VOLUMES_ROLE, persistentVolumeOf } from "./model.ts";
import type { VolumePlace, VolumeSpec } from "./types.ts";

export function unreservedDisk(sizeMb: number): Resources {
  return [{ name: "disk", meta: "", value: { kind: "scalar", millis: sizeMb * 1_000 } }];
}

export function unreservedDiskMb(resources: Resources): number {
  const { value } = resources.find(({ name, meta }) => name === "disk" && meta === "") ?? {};
  return value?.kind === "scalar" ? value.millis / 1_000 : 0;
}

export function persistentDisk({ persistenceId, sizeMb }: VolumePlace): Resources {
  const meta = serializeMeta({
    name: "",
    type: "SCALAR",
    reservations: [{ type: "DYNAMIC", role: NAMED_VOLUMES_ROLE }],
    disk: { persistence: { id: persistenceId }, volume: { container_path: "volume", mode: "RW" } },
  });
  return unreservedDisk(sizeMb).map((disk) => ({ ...disk, meta }));
}

/**
 * The persistence id is never reused, so a new volume cannot get the directory of an earlier one with its name.
 * @param earlier the number of volumes that the same command has created
 */
export function newPlace(state: ClusterState, agent: Agent, spec: VolumeSpec, earlier: number): VolumePlace {
  const persistenceId = `${spec.name.replace("/", "_")}-${state.eventCount + earlier}`;
  const place = { agentId: agent.id, hostname: agent.spec.hostname, persistenceId, sizeMb: spec.sizeMb };
  return spec.isLimited ? { ...place, isLimited: true } : place;
}

export function checkVolumeTotal({ namedVolumes }: ClusterState, added: number): string | null {
  return namedVolumes.size + added > NAMED_VOLUMES_MAX
    ? `The cluster has reached the limit of ${NAMED_VOLUMES_MAX} named volumes (NAMED_VOLUMES_MAX): delete unused volumes`
    : null;
}

/** @param added the number of new volumes */
export function checkVolumeLimits(state: ClusterState, total: Resources, added: number): string | null {
  const excess = checkVolumeTotal(state, added);
  if (excess !== null) return excess;
  return total.length + added > AGENT_RESOURCES_MAX
    ? `The agent would have more than ${AGENT_RESOURCES_MAX} different resources (AGENT_RESOURCES_MAX)`
    : null;
}

/** Includes offered space, because offers can be rescinded. */
export function freeDiskMb(state: ClusterState, agent: Agent): number {
  let freeMb = unreservedDiskMb(availableOn(state.allocator, agent.id));
  for (const offer of offersOf(state, agent))
    if (offer.optimistic !== true) freeMb += unreservedDiskMb(offer.resources);
  return freeMb;
}

/** Returns no event if the agent no longer has the volume. It deletes the data when it is next connected. */
export function destroyEvents(state: ClusterState, place: VolumePlace): readonly AgentResourcesConverted[] {
  if (persistentVolumeOf(state, place) === undefined) return [];
  const disk = { consumed: persistentDisk(place), converted: unreservedDisk(place.sizeMb) };
  return [
    { kind: "AgentResourcesConverted", agentId: place.agentId, operation: "DESTROY", ...disk, by: null },
  ];
}
