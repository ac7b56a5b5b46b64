// Lets another agent back up a Ceph volume whose own agent is lost.

import { accepted, type Decision, dropped } from "../decide/decision.ts";
import type { ClusterState } from "../model.ts";
import { findNamedVolume, isPlaceholder, liveUsers } from "../named-volumes/model.ts";
import { assignEvents, checkRbdSupport } from "../named-volumes/rbd/decide.ts";
import { isAssigned, isReachable, rbdRefusal } from "../named-volumes/rbd/model.ts";
import type { NamedVolume } from "../named-volumes/types.ts";
import { isRestoring } from "../restore/model.ts";
import type { VolumeBackupCommand } from "./types.ts";

/** A task that is only unreachable may still serve, and a backup is no reason to fence it. */
export function needsAnotherAgent(state: ClusterState, volume: NamedVolume): boolean {
  if (volume.rbd === undefined || isPlaceholder(volume) || liveUsers(state, volume).length > 0) return false;
  const agent = state.agents.get(volume.agentId);
  return !isReachable(agent) || rbdRefusal(state, agent) !== undefined || !isAssigned(state, volume);
}

export function decideAssignForBackup(
  state: ClusterState,
  command: Extract<VolumeBackupCommand, { kind: "assign-volume-for-backup" }>,
): Decision {
  const volume = findNamedVolume(state, command);
  if (volume === undefined || isRestoring(state) || !needsAnotherAgent(state, volume)) return dropped();
  const [agent] = command.agentIds
    .flatMap((id) => state.agents.get(id) ?? [])
    .filter((each) => each.connection.kind === "connected" && each.deactivation === undefined)
    .filter((each) => checkRbdSupport(state, each) === null)
    .sort((a, b) => (a.rbdVolumes?.length ?? 0) - (b.rbdVolumes?.length ?? 0));
  return agent === undefined ? dropped() : accepted(assignEvents(state, volume, agent.id));
}
