// A container follows its volumes to another agent. It first gets an empty layer there, into which the framework copies
// the files of its former layer, and only then starts.
import type { VolumeInfo } from "../../../contract/named-volumes.ts";
import type { Home, Tracked } from "./model.ts";
import { roleOf, type Step, save, saveLeftover } from "./step.ts";

/**
 * @param all the volumes of the container that exist
 * @param mayLeave whether the container follows a free Ceph volume, which otherwise comes to the container
 */
export function destinationOf(
  { definition, formerHome }: Tracked,
  all: readonly VolumeInfo[],
  mayLeave = false,
): string | undefined {
  const pinning = all.filter(({ isFree }) => !isFree);
  const volumes = pinning.length === 0 && (mayLeave || formerHome !== undefined) ? all.slice(0, 1) : pinning;
  const agentId = volumes[0]?.agentId;
  const isSettled = volumes.every((volume) => volume.agentId === agentId && volume.status === "available");
  return isSettled && definition.agentIds?.includes(agentId ?? "") !== false ? agentId : undefined;
}

/** @param offered the agents that have made offers, by id */
export function followVolumes(
  step: Step,
  container: Tracked,
  volumes: readonly VolumeInfo[],
  offered: ReadonlyMap<string, unknown>,
): Tracked {
  const { home, formerHome, layerAgentId } = container;
  const mayLeave = !offered.has(home?.agentId ?? "") && offered.has(volumes[0]?.agentId ?? "");
  const agentId = destinationOf(container, volumes, mayLeave);
  if (agentId === undefined) return container;
  const files = formerHome ?? (layerAgentId === undefined ? undefined : home);
  const isBack = files?.agentId === agentId;
  if (home === undefined ? !isBack : home.agentId === agentId) return container;
  if (home !== undefined && home !== files) removeLayerOn(step, container, home);
  return isBack
    ? save(step, container, { home: files, layerAgentId: agentId, formerHome: undefined })
    : save(step, container, { home: undefined, layerAgentId: undefined, formerHome: files });
}

export function needsLayer({ goal, formerHome }: Tracked): boolean {
  return goal === "layer" || formerHome !== undefined;
}

/** The new layer exists, and waits for the files of the former one. */
export function awaitsFiles({ formerHome, layerAgentId }: Tracked): boolean {
  return formerHome !== undefined && layerAgentId !== undefined;
}

/** The files have been copied, or were lost with their agent. */
export function leaveFormerHome(step: Step, container: Tracked): void {
  const { id, formerHome } = container;
  if (formerHome === undefined) return;
  removeLayerOn(step, container, formerHome);
  save(step, container, { formerHome: undefined });
  const wait = step.state.waiting.get(id);
  if (wait === undefined) return;
  wait.since = step.nowMs;
  step.state.offerControl.request(roleOf(container));
}

export function removeLayerOn(step: Step, container: Tracked, { agentId }: Home): void {
  saveLeftover(step, { id: `${container.id}-${agentId}`, agentId, layer: container.id });
}
