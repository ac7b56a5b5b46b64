// Named volumes: persistent volumes that the master reserves and creates for a principal. The record outlives the
// volume's agent, so that a lost volume is never replaced by an empty one.

import { agentName } from "../../kernel/agents/name.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { backupTimeText } from "../../kernel/volumes/backup-texts.ts";
import { CEPH_NOT_CONFIGURED } from "../../kernel/volumes/rbd.ts";
import { findExecutor, findTask, nameOfAgent } from "../lookups.ts";
import type { Agent, AgentVolume, ClusterState } from "../model.ts";
import { unfilteredState } from "../visibility/unfiltered.ts";
import { cephHealthOf, isReachable, rbdRefusal } from "./rbd/model.ts";
import type { NamedVolume, VolumeName, VolumePlace, VolumeUser } from "./types.ts";

export const NAMED_VOLUMES_MAX = 100_000;

/**
 * The role that named volumes are reserved for. A leading dash is invalid in requests, so no framework is offered the
 * volumes and no Mesos operation can refer to them.
 */
export const NAMED_VOLUMES_ROLE = "-volumes";

export function namedVolumeId({ owner, name }: VolumeName): string {
  return `${name} ${owner}`;
}

export function findNamedVolume(state: ClusterState, name: VolumeName): NamedVolume | undefined {
  return state.namedVolumes.get(namedVolumeId(name));
}

/** Returns undefined if the volume is lost: its agent was removed, even if the agent has registered again since. */
export function persistentVolumeOf(state: ClusterState, volume: VolumePlace): AgentVolume | undefined {
  const { volumes = [] } = state.agents.get(volume.agentId) ?? {};
  return volumes.find(({ role, id }) => id === volume.persistenceId && role === NAMED_VOLUMES_ROLE);
}

/** Includes unreachable tasks, which may still be running. */
export function liveUsers(state: ClusterState, volume: NamedVolume): readonly VolumeUser[] {
  const agentId = volume.rbd?.movedFrom ?? volume.agentId;
  return volume.users.filter(({ frameworkId, taskId, executorId }) => {
    const framework = state.frameworks.get(frameworkId);
    if (framework === undefined) return false;
    const task = findTask(state, frameworkId, taskId);
    if (task?.agentId === agentId && (framework.unreachableTasks.has(taskId) || !isTerminal(task.state)))
      return true;
    return executorId !== undefined && findExecutor(framework, agentId, executorId) !== undefined;
  });
}

/** Whether this is a Ceph volume that a launch on any agent may take over. */
export function isFree(state: ClusterState, volume: NamedVolume): boolean {
  if (volume.rbd === undefined || hasReachableUsers(state, volume)) return false;
  const agent = state.agents.get(volume.agentId);
  if (volume.rbd.movedFrom === undefined || !isReachable(agent)) return true;
  return agent.deactivation !== undefined || cephHealthOf(state).excludedAgentIds.includes(agent.id);
}

/** What placement needs to know about a Ceph volume. */
export function driverFields(
  state: ClusterState,
  volume: NamedVolume,
): { readonly driver?: "rbd"; readonly isFree?: true } {
  return volume.rbd === undefined ? {} : { driver: "rbd", ...(isFree(state, volume) && { isFree: true }) };
}

/** Whether a Ceph volume was moved, and its tasks are still stopping on the former agent. */
export function isLeaving(state: ClusterState, volume: NamedVolume): boolean {
  return volume.rbd?.movedFrom !== undefined && hasReachableUsers(state, volume);
}

function hasReachableUsers(visible: ClusterState, volume: NamedVolume): boolean {
  // The read filter removes a volume's users.
  const state = unfilteredState(visible);
  const agent = state.agents.get(volume.rbd?.movedFrom ?? volume.agentId);
  return isReachable(agent) && liveUsers(state, state.namedVolumes.get(volume.id) ?? volume).length > 0;
}

/** The volume's data directory, relative to its agent's work directory. */
export function dataPathOf({ persistenceId, rbd }: VolumePlace): string {
  return `volumes/${rbd ? "rbd" : `roles/${NAMED_VOLUMES_ROLE}`}/${persistenceId}/data`;
}

export type VolumeStatus =
  | { readonly status: "available" }
  | {
      readonly status: "unavailable" | "lost";
      readonly cause: "restore" | "agent" | "moving";
      readonly reason: string;
    };

/** The connected agent at the address of an absent one. An agent gets a new ID when it loses its work directory. */
export function successorOf({ agents }: ClusterState, { spec, connection }: Agent): Agent | undefined {
  if (connection.kind === "connected") return undefined;
  for (const other of agents.values()) {
    const isSameAddress =
      other.spec.hostname === spec.hostname && other.spec.ip === spec.ip && other.spec.port === spec.port;
    if (isSameAddress && other.connection.kind === "connected") return other;
  }
  return undefined;
}

export function isBeingRestored({ restore }: NamedVolume): boolean {
  return restore?.phase === "running";
}

export function beingRestoredText({ name }: VolumeName): string {
  return `Volume "${name}" is being restored from a backup. Wait, or run \`tepui volume restore ${name} --cancel\``;
}

/** A restore created the volume, and has not succeeded. */
export function isPlaceholder({ persistenceId }: VolumePlace): boolean {
  return persistenceId === "";
}

/** Whether a restore is running while the volume's agent is absent or was removed. Its tasks may still run there. */
export function replacesAbsentCopy(state: ClusterState, volume: NamedVolume): boolean {
  const isConnected = state.agents.get(volume.agentId)?.connection.kind === "connected";
  return isBeingRestored(volume) && !isPlaceholder(volume) && !isConnected;
}

/** The masters record only the newest backup, and forget that if it is deleted or damaged. */
function backupAdvice(state: ClusterState, { name, backups }: NamedVolume, wallMs?: number): string {
  // The read filter hides the repository from members.
  if (unfilteredState(state).backupRepository === undefined)
    return "The cluster has no backup repository to restore it from";
  if (backups?.newest === undefined)
    return `It has no recorded backup; \`tepui volume backups ${name}\` searches the repository`;
  return `Its last backup is ${backupTimeText(backups.newest.at, wallMs)}. To restore that, without the later writes, run \`tepui volume restore ${name}\``;
}

/** @param wallMs the current time, for the age of the last backup */
export function volumeStatus(state: ClusterState, volume: NamedVolume, wallMs?: number): VolumeStatus {
  const { name, agentId } = volume;
  const where = `Volume "${name}" is on agent ${nameOfAgent(state, volume)} (${agentId})`;
  const restore = () => backupAdvice(state, volume, wallMs);
  const startOver = () =>
    `${restore()}. To start again with an empty volume, run \`tepui volume rm ${name}\``;
  if (isBeingRestored(volume))
    return { status: "unavailable", cause: "restore", reason: beingRestoredText(volume) };
  if (isPlaceholder(volume)) {
    const cause = `Volume "${name}" has no data, because its restore failed: ${volume.restore?.error}`;
    return { status: "lost", cause: "restore", reason: `${cause}. Restore it again. ${startOver()}` };
  }
  if (volume.rbd !== undefined) return rbdStatus(state, volume);
  const agent = state.agents.get(agentId);
  if (agent === undefined || persistentVolumeOf(state, volume) === undefined) {
    const data = `Its data may still be in ${dataPathOf(volume)} in that agent's work directory`;
    const cause = state.goneAgents.get(agentId)?.cause;
    if (cause === "unregistered" || (cause === undefined && agent === undefined)) {
      const remedy = `Start the agent again with that directory, and the volume returns. If the directory is gone: ${startOver()}`;
      return {
        status: "lost",
        cause: "agent",
        reason: `${where}, which was removed from the cluster. ${data}. ${remedy}`,
      };
    }
    const tasks = agent === undefined ? ", and its tasks may still run there" : "";
    return {
      status: "lost",
      cause: "agent",
      reason: `${where}, which was removed from the cluster. ${data}${tasks}. ${startOver()}`,
    };
  }
  const { kind } = agent.connection;
  if (successorOf(state, agent) !== undefined) {
    const cause = `which is ${kind}: it has lost its work directory and registered under a new ID`;
    const remedy = `Restore that directory, or give the data up: run \`tepui agents mark-gone ${agentId}\` and \`tepui volume rm ${name}\``;
    return { status: "unavailable", cause: "agent", reason: `${where}, ${cause}. ${remedy}. ${restore()}` };
  }
  if (kind !== "connected") {
    const reason = `${where}, which is ${kind}. Its tasks may still run there. Bring the agent back. If it will not return, make sure that they have stopped, and have an operator of the cluster mark it gone with \`tepui agents mark-gone ${agentId}\`. ${startOver()}`;
    return { status: "unavailable", cause: "agent", reason };
  }
  const { move } = volume;
  if (move !== undefined && (move.phase !== "copying" || agent.deactivation !== undefined)) {
    return movingStatus(name, nameOfAgent(state, move.phase === "switched" ? volume : move.other));
  }
  return agent.deactivation === undefined
    ? { status: "available" }
    : {
        status: "unavailable",
        cause: "agent",
        reason: `${where}, which is deactivated or drained. Reactivate the agent, or run \`tepui volume move ${name}\``,
      };
}

function movingStatus(name: string, target: string): VolumeStatus {
  const reason = `Volume "${name}" is moving to agent ${target}. Its tasks start there afterwards`;
  return { status: "unavailable", cause: "moving", reason };
}

/** A Ceph volume is never lost with its agent. */
function rbdStatus(state: ClusterState, volume: NamedVolume): VolumeStatus {
  const unavailable = (reason: string) => ({ status: "unavailable", cause: "agent", reason }) as const;
  if (unfilteredState(state).ceph?.config == null) return unavailable(CEPH_NOT_CONFIGURED);
  if (isLeaving(state, volume)) return movingStatus(volume.name, nameOfAgent(state, volume));
  const agent = state.agents.get(volume.agentId);
  if (agent === undefined || isFree(state, volume)) return { status: "available" };
  const where = `The Ceph volume "${volume.name}" is in use on agent ${agentName(agent.spec)} (${agent.id})`;
  if (agent.connection.kind !== "connected")
    return unavailable(
      `${where}, which is disconnected. Another agent can take it over once that one is marked unreachable`,
    );
  return agent.deactivation === undefined
    ? { status: "available" }
    : unavailable(
        `${where}, which is deactivated or drained. Another agent can take it over once its tasks have stopped`,
      );
}

/** Why each volume that is not available cannot be mounted, with the remedies. */
export function unavailableReasons(
  state: ClusterState,
  volumes: readonly NamedVolume[],
  wallMs?: number,
): readonly string[] {
  return volumes.flatMap((volume) => {
    const status = volumeStatus(state, volume, wallMs);
    return status.status === "available" ? [] : status.reason;
  });
}

/** Every agent mounts named volumes. If Ceph is configured, lists those that cannot attach its images. */
export function volumeSupport(state: ClusterState) {
  const agentsThat = (matches: (agent: Agent) => boolean) =>
    [...state.agents.values()].filter(matches).map(({ id }) => id);
  return {
    unsupportedAgents: [],
    ...(state.ceph?.config && {
      rbd: { unsupportedAgents: agentsThat((each) => rbdRefusal(state, each) !== undefined) },
    }),
  };
}
