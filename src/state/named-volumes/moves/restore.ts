// After a restore of the masters, a move in the log may have ended either way, so neither copy may be overwritten or
// deleted. The log forgets the second copy. If it has become the volume, its agent reports it, and it is adopted.
import type { CopyOnWrite } from "../../checkpoint/copy-on-write.ts";
import { agentResourcesConverted } from "../../evolve/agents.ts";
import type { ClusterState } from "../../model.ts";
import { destroyEvents } from "../disk.ts";
import { isInitialized, putVolume } from "../labels.ts";
import { persistentVolumeOf } from "../model.ts";
import { isMoving } from "./model.ts";

export const ENDED_BY_RESTORE = "The masters were restored";

/** Call after the agents' inventories are marked as awaited. */
export function forgetMoves(state: ClusterState): void {
  for (const { move, ...volume } of [...state.namedVolumes.values()].filter(isMoving)) {
    const agent = state.agents.get(move.other.agentId);
    const since = persistentVolumeOf(state, move.other)?.since ?? Number.POSITIVE_INFINITY;
    if (agent?.inventory !== undefined)
      agent.inventory = { ...agent.inventory, volumesAt: Math.min(agent.inventory.volumesAt, since - 1) };
    for (const event of destroyEvents(state, move.other)) agentResourcesConverted(state, event);
    putVolume(state, { ...volume, moveFailure: ENDED_BY_RESTORE }, isInitialized(state, volume));
  }
}

export function preserveMoves(cow: CopyOnWrite): void {
  cow.namedVolumes();
  cow.allocator.agents();
}
