// Named volumes in an ACCEPT: checks that a task's volumes are on its agent, and creates the missing ones from the offer
// in the same log entry as the launch.
import { add, without } from "../../allocator/index.ts";
import type { TaskId } from "../../kernel/ids.ts";
import type { LaunchContext } from "../decide/offers/launch.ts";
import type { Event, TaskGroupLaunched, TaskLaunched } from "../events.ts";
import { agentOf } from "../lookups.ts";
import type { ClusterState, Task, TaskStateName } from "../model.ts";
import {
  checkAgentSupport,
  checkVolumeLimits,
  newPlace,
  persistentDisk,
  unreservedDisk,
  unreservedDiskMb,
} from "./disk.ts";
import { findNamedVolume, NAMED_VOLUMES_SINCE, volumeStatus } from "./model.ts";
import type { VolumeSpec } from "./types.ts";

export interface VolumeTask {
  readonly taskId: TaskId;
  readonly volumes?: readonly VolumeSpec[];
}

/** The launch is valid, but not here or not now. The task is dropped, so that its framework may try again. */
export interface VolumeUnavailable {
  readonly unavailable: string;
}

/**
 * Decides a launch together with its volumes. If the launch is invalid, no volume is created.
 * @param decideLaunch returns the launch or a validation error
 */
export function launchWithVolumes(
  launch: LaunchContext,
  tasks: readonly VolumeTask[],
  decideLaunch: () => TaskLaunched | TaskGroupLaunched | string,
): readonly Event[] | string | VolumeUnavailable {
  const specs = distinct(tasks.flatMap(({ volumes = [] }) => volumes));
  if (specs.length === 0) {
    const launched = decideLaunch();
    return typeof launched === "string" ? launched : [launched];
  }
  const missing = specs.filter(
    ({ name }) => findVolume(launch, name) === undefined && !launch.newVolumes.has(name),
  );
  const unavailable = checkPlacement(launch, specs) ?? checkCreation(launch, missing);
  if (unavailable !== null) return { unavailable };
  const { remaining } = launch;
  launch.remaining = missing.reduce((rest, { sizeMb }) => without(rest, unreservedDisk(sizeMb)), remaining);
  const launched = decideLaunch();
  if (typeof launched === "string") {
    launch.remaining = remaining;
    return missing.length === 0
      ? launched
      : `${launched} (new volumes take ${totalMb(missing)} MB of the offered disk)`;
  }
  const created = missing.flatMap((spec) => createVolume(launch, spec));
  return [...created, launched, ...specs.map(({ name }) => mounted(launch, name, tasks, launched))];
}

function distinct(specs: readonly VolumeSpec[]): readonly VolumeSpec[] {
  return specs.length < 2 ? specs : [...new Map(specs.map((spec) => [spec.name, spec])).values()];
}

function findVolume(launch: LaunchContext, name: string) {
  return findNamedVolume(launch.state, { owner: ownerOf(launch), name });
}

function ownerOf({ framework }: LaunchContext): string {
  return framework.spec.principal ?? "";
}

function checkPlacement(launch: LaunchContext, specs: readonly VolumeSpec[]): string | null {
  const { state, agentId } = launch;
  if (state.format < NAMED_VOLUMES_SINCE)
    return "The cluster has a master of an older version: upgrade all masters to use named volumes";
  for (const { name } of specs) {
    const volume = findVolume(launch, name);
    if (volume === undefined) continue;
    const status = volumeStatus(state, volume);
    if (status.status !== "available") return status.reason;
    if (volume.agentId !== agentId)
      return `Volume "${name}" is on agent ${volume.hostname} (${volume.agentId}): launch the task on that agent`;
  }
  return checkAgentSupport(agentOf(state, agentId));
}

function checkCreation(launch: LaunchContext, missing: readonly VolumeSpec[]): string | null {
  const [first] = missing;
  if (first === undefined) return null;
  const offeredMb = unreservedDiskMb(launch.remaining);
  return offeredMb < totalMb(missing)
    ? `Volume "${first.name}" cannot be created: the task's new volumes need ${totalMb(missing)} MB of unreserved disk, and the offer has ${offeredMb} MB`
    : checkVolumeLimits(launch.state, launch.total, launch.newVolumes.size + missing.length);
}

function totalMb(specs: readonly VolumeSpec[]): number {
  return specs.reduce((all, { sizeMb }) => all + sizeMb, 0);
}

/** The disk space has already been subtracted from the remaining resources. */
function createVolume(launch: LaunchContext, spec: VolumeSpec): readonly Event[] {
  const { state, agentId, framework } = launch;
  const place = newPlace(state, agentOf(state, agentId), spec, launch.newVolumes.size);
  const [consumed, converted] = [unreservedDisk(spec.sizeMb), persistentDisk(place)];
  launch.newVolumes.add(spec.name);
  launch.untouched = without(launch.untouched, consumed);
  launch.converted = without(launch.converted, consumed);
  launch.total = add(without(launch.total, consumed), converted);
  const by = { frameworkId: framework.id, operationId: null };
  return [
    { kind: "AgentResourcesConverted", agentId, operation: "CREATE", consumed, converted, by },
    { kind: "VolumeCreated", owner: ownerOf(launch), name: spec.name, ...place },
  ];
}

function mounted(
  launch: LaunchContext,
  name: string,
  tasks: readonly VolumeTask[],
  { frameworkId, executor }: TaskLaunched | TaskGroupLaunched,
): Event {
  const users = tasks
    .filter(({ volumes = [] }) => volumes.some((spec) => spec.name === name))
    .map(({ taskId }) => ({
      frameworkId,
      taskId,
      ...(executor === null ? {} : { executorId: executor.executorId }),
    }));
  return { kind: "VolumeMounted", owner: ownerOf(launch), name, users };
}

/** Returns the events for the volumes that the task is the first to run with. */
export function initializedVolumes(
  state: ClusterState,
  task: Task,
  taskState: TaskStateName,
): readonly Event[] {
  if (taskState !== "TASK_RUNNING" && taskState !== "TASK_FINISHED") return [];
  return (agentOf(state, task.agentId).volumes ?? []).flatMap(({ named }) => {
    if (named === undefined || named.initialized) return [];
    const { users = [] } = findNamedVolume(state, named) ?? {};
    const isUser = users.some(
      ({ frameworkId, taskId }) => taskId === task.id && frameworkId === task.frameworkId,
    );
    return isUser ? [{ kind: "VolumeInitialized", owner: named.owner, name: named.name } as const] : [];
  });
}
