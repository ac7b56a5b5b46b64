// Named volumes: persistent volumes that the master reserves and creates for a principal. The record outlives the
// volume's agent, so that a lost volume is never replaced by an empty one.
import type { AgentId, ExecutorId, FrameworkId, TaskId, WallMillis } from "../../kernel/ids.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { findExecutor, findTask } from "../lookups.ts";
import type { AgentVolume, ClusterState } from "../model.ts";

export const NAMED_VOLUMES_SINCE = 8;
export const NAMED_VOLUMES_MAX = 100_000;

/**
 * The role that named volumes are reserved for. A leading dash is invalid in requests, so no framework is offered the
 * volumes and no Mesos operation can refer to them.
 */
export const NAMED_VOLUMES_ROLE = "-volumes";

export interface VolumeName {
  /** A principal, or empty for frameworks without one. */
  readonly owner: string;
  readonly name: string;
}

/** A volume that a task requests. The size applies only if the volume is new. */
export interface VolumeSpec {
  readonly name: string;
  readonly sizeMb: number;
}

export interface VolumeUser {
  readonly frameworkId: FrameworkId;
  readonly taskId: TaskId;
  /** An executor may keep the volume mounted after the task has ended. */
  readonly executorId?: ExecutorId;
}

export interface VolumePlace {
  readonly agentId: AgentId;
  readonly hostname: string;
  readonly persistenceId: string;
  readonly sizeMb: number;
}

/** Immutable. */
export interface NamedVolume extends VolumeName, VolumePlace {
  /** See `namedVolumeId`. */
  readonly id: string;
  readonly createdAt: WallMillis;
  /** May include tasks that have ended since the last launch. See `liveUsers`. */
  readonly users: readonly VolumeUser[];
}

export type VolumeCommand =
  | ({
      readonly kind: "create-volume";
      readonly sizeMb: number;
      /** Null selects the agent with the most free disk space. */
      readonly agentId: AgentId | null;
    } & VolumeName)
  | ({ readonly kind: "remove-volume" } & VolumeName);

export type VolumeEvent =
  /** Follows the AgentResourcesConverted that creates the persistent volume. */
  | ({ readonly kind: "VolumeCreated" } & VolumeName & VolumePlace)
  /** Follows the launch of the tasks. */
  | ({ readonly kind: "VolumeMounted"; readonly users: readonly VolumeUser[] } & VolumeName)
  /** A task has run with the volume. From now on its agent must not create an empty one in its place. */
  | ({ readonly kind: "VolumeInitialized" } & VolumeName)
  /** A volume without an owner now belongs to `owner`, because its framework has started to authenticate. */
  | ({ readonly kind: "VolumeAdopted" } & VolumeName)
  | ({ readonly kind: "VolumeRemoved" } & VolumeName);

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
export function liveUsers(state: ClusterState, { users, agentId }: NamedVolume): readonly VolumeUser[] {
  return users.filter(({ frameworkId, taskId, executorId }) => {
    const framework = state.frameworks.get(frameworkId);
    if (framework === undefined) return false;
    const task = findTask(state, frameworkId, taskId);
    if (task?.agentId === agentId && (framework.unreachableTasks.has(taskId) || !isTerminal(task.state)))
      return true;
    return executorId !== undefined && findExecutor(framework, agentId, executorId) !== undefined;
  });
}

/** The volume's data directory, relative to its agent's work directory. */
export function dataPathOf({ persistenceId }: VolumePlace): string {
  return `volumes/roles/${NAMED_VOLUMES_ROLE}/${persistenceId}/data`;
}

export type VolumeStatus =
  | { readonly status: "available" }
  | { readonly status: "unavailable" | "lost"; readonly reason: string };

export function volumeStatus(state: ClusterState, volume: NamedVolume): VolumeStatus {
  const { name, agentId, hostname } = volume;
  const where = `Volume "${name}" is on agent ${hostname} (${agentId})`;
  const startOver = `To start again with an empty volume, run \`tepui volume rm ${name}\``;
  const agent = state.agents.get(agentId);
  if (agent === undefined || persistentVolumeOf(state, volume) === undefined) {
    const data = `Its data may still be in ${dataPathOf(volume)} in that agent's work directory`;
    return { status: "lost", reason: `${where}, which was removed from the cluster. ${data}. ${startOver}` };
  }
  const { kind } = agent.connection;
  if (kind !== "connected") {
    const reason = `${where}, which is ${kind}. Bring the agent back, or mark it gone if it will not return. ${startOver}`;
    return { status: "unavailable", reason };
  }
  return agent.deactivation === undefined
    ? { status: "available" }
    : { status: "unavailable", reason: `${where}, which is deactivated or drained. Reactivate the agent` };
}
