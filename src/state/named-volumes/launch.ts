// Named volumes in an ACCEPT: checks that a task's volumes are on its agent, and creates the missing ones from the offer
// in the same log entry as the launch. That entry also assigns free Ceph volumes to the agent.

import { add, without } from "../../allocator/index.ts";
import type { TaskId } from "../../kernel/ids.ts";
import { notOnCephText } from "../../kernel/volumes/rbd.ts";
import type { LaunchContext } from "../decide/offers/launch.ts";
import type { Event, TaskGroupLaunched, TaskLaunched } from "../events.ts";
import { agentOf, nameOfAgent } from "../lookups.ts";
import type { ClusterState, Task, TaskStateName } from "../model.ts";
import { namespaceOfTask } from "../network/task-namespace.ts";
import { checkAgentShare } from "./agent-share.ts";
import { checkVolumeLimits, newPlace, persistentDisk, unreservedDisk, unreservedDiskMb } from "./disk.ts";
import { findNamedVolume, isFree, namedVolumeId, volumeStatus } from "./model.ts";
import { checkNamespaceVolumes, findNamespaceVolume, resolveVolume } from "./namespaces.ts";
import { assignEvents, checkRbdCount, checkRbdSupport, newRbdPlace } from "./rbd/decide.ts";
import { rbdVolumesOn } from "./rbd/model.ts";
import { checkCephLimit } from "./rbd/namespace-limit.ts";
import type { NamedVolume, VolumeName, VolumeSpec } from "./types.ts";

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
  if (tasks.every(({ volumes = [] }) => volumes.length === 0)) {
    const launched = decideLaunch();
    return typeof launched === "string" ? launched : [launched];
  }
  const uses = resolveUses(launch, tasks);
  if (typeof uses === "string") return uses;
  const isNew = ({ id }: VolumeUse) => !launch.newVolumes.has(id);
  const missing = uses.filter((use) => use.existing === undefined && isNew(use));
  const isRbd = (use: VolumeUse) =>
    missing.includes(use)
      ? use.driver === "rbd"
      : use.existing?.rbd !== undefined || launch.rbdVolumes.includes(use.id);
  const mistaken = uses.find((use) => use.driver === "rbd" && !isRbd(use));
  if (mistaken !== undefined) return notOnCephText(mistaken);
  const local = missing.filter((use) => !isRbd(use));
  const onCeph = uses.filter((use) => isRbd(use) && !launch.rbdVolumes.includes(use.id));
  const unavailable =
    checkPlacement(launch, uses) ??
    checkQuota(launch, missing) ??
    checkDisk(launch, local) ??
    checkCeph(launch, onCeph);
  if (unavailable !== null) return { unavailable };
  const { remaining } = launch;
  launch.remaining = local.reduce((rest, { sizeMb }) => without(rest, unreservedDisk(sizeMb)), remaining);
  const launched = decideLaunch();
  if (typeof launched === "string") {
    launch.remaining = remaining;
    return local.length === 0
      ? launched
      : `${launched} (new volumes take ${totalMb(local)} MB of the offered disk)`;
  }
  const adopted = uses.filter(isNew).flatMap((use) => adoptVolume(launch, use));
  const created = local.flatMap((use) => createVolume(launch, use));
  const assigned = onCeph.flatMap((use) => assignVolume(launch, use));
  const policies = missing.flatMap((use) => inheritedPolicy(launch.state, use));
  return [
    ...adopted,
    ...created,
    ...assigned,
    ...policies,
    launched,
    ...uses.map((use) => mounted(use, launched)),
  ];
}

/** The backups of a volume that was set aside continue with its replacement. */
function inheritedPolicy({ namedVolumes }: ClusterState, { owner, name }: VolumeName): readonly Event[] {
  const former = [...namedVolumes.values()].findLast(
    (each) => each.owner === owner && each.successor?.name === name,
  );
  const policy = former?.successor?.policy;
  return policy === undefined ? [] : [{ kind: "VolumeBackupConfigured", owner, name, policy }];
}

/** A volume that the launch mounts, under its full name. */
interface VolumeUse extends VolumeName, VolumeSpec {
  readonly id: string;
  /** Has another owner if the namespace has yet to adopt it. */
  readonly existing: NamedVolume | undefined;
  /** The namespace of the tasks. */
  readonly namespace: string | undefined;
  readonly taskIds: ReadonlySet<TaskId>;
  /** The tasks' executor, if they have one, keeps it mounted after they have ended. */
  readonly isOfExecutor: boolean;
}

export function resolveUses(
  { state, framework, role }: Pick<LaunchContext, "state" | "framework" | "role">,
  tasks: readonly VolumeTask[],
): readonly VolumeUse[] | string {
  const principal = framework.spec.principal ?? "";
  const uses = new Map<string, VolumeUse>();
  for (const { taskId, volumes = [] } of tasks) {
    const namespace = namespaceOfTask(state, framework.spec, { id: taskId, role });
    for (const { name, isLinked, ...size } of volumes) {
      const volume = resolveVolume(state, principal, namespace, name);
      if (typeof volume === "string") return volume;
      const id = namedVolumeId(volume);
      const existing =
        volume.owner === principal ? findNamedVolume(state, volume) : findNamespaceVolume(state, volume.name);
      const taskIds = new Set([...(uses.get(id)?.taskIds ?? []), taskId]);
      const isOfExecutor = isLinked !== true || uses.get(id)?.isOfExecutor === true;
      const earlier = uses.get(id);
      uses.set(id, {
        ...volume,
        ...(earlier?.driver ? earlier : size),
        id,
        existing,
        namespace,
        taskIds,
        isOfExecutor,
      });
    }
  }
  return [...uses.values()];
}

function adoptVolume(launch: LaunchContext, { id, owner, name, existing }: VolumeUse): readonly Event[] {
  if (existing === undefined || existing.owner === owner) return [];
  launch.newVolumes.set(id, 0);
  return [{ kind: "VolumeAdopted", owner, name, from: existing.owner }];
}

function checkPlacement(launch: LaunchContext, uses: readonly VolumeUse[]): string | null {
  const { state, agentId } = launch;
  for (const { name, existing: volume } of uses) {
    if (volume === undefined) continue;
    const status = volumeStatus(state, volume);
    if (status.status !== "available") return status.reason;
    if (volume.agentId !== agentId && !isFree(state, volume))
      return `Volume "${name}" is on agent ${nameOfAgent(state, volume)} (${volume.agentId}): launch the task on that agent`;
  }
  return null;
}

function checkQuota(
  { state, newVolumes, rbdVolumes }: LaunchContext,
  missing: readonly VolumeUse[],
): string | null {
  const namespace = missing[0]?.namespace;
  if (namespace === undefined) return null;
  const earlierMb = [...newVolumes.values()].filter((sizeMb) => sizeMb > 0);
  const cephMb = rbdVolumes.reduce(
    (sum, id) => sum + (newVolumes.get(id) ?? 0),
    totalMb(missing.filter(({ driver }) => driver === "rbd")),
  );
  return (
    checkNamespaceVolumes(state, namespace, [...earlierMb, ...missing.map(({ sizeMb }) => sizeMb)]) ??
    checkCephLimit(state, namespace, cephMb)
  );
}

function checkCeph({ state, agentId, newVolumes }: LaunchContext, uses: readonly VolumeUse[]): string | null {
  if (uses.length === 0) return null;
  const added = uses.filter(({ existing }) => existing === undefined).length;
  return (
    checkRbdSupport(state, agentOf(state, agentId)) ??
    (added === 0 ? null : checkRbdCount(state, newVolumes.size + added))
  );
}

/** Creates the Ceph volume if it is new. */
function assignVolume(
  launch: LaunchContext,
  { id, owner, name, sizeMb, existing }: VolumeUse,
): readonly Event[] {
  const { state, agentId, newVolumes } = launch;
  launch.rbdVolumes = [...launch.rbdVolumes, id];
  if (existing !== undefined) return assignEvents(state, { ...existing, owner }, agentId);
  const place = newRbdPlace(state, agentOf(state, agentId), { owner, name, sizeMb }, newVolumes.size);
  newVolumes.set(id, sizeMb);
  return [{ kind: "VolumeCreated", owner, name, ...place }];
}

function checkDisk(launch: LaunchContext, missing: readonly VolumeUse[]): string | null {
  const [first] = missing;
  if (first === undefined) return null;
  const earlier = [...launch.newVolumes].filter(
    ([id, sizeMb]) => sizeMb > 0 && !launch.rbdVolumes.includes(id),
  );
  const agent = agentOf(launch.state, launch.agentId);
  const crowded = checkAgentShare(
    launch.state,
    agent,
    first.owner,
    earlier.length + missing.length,
    launch.total,
  );
  if (crowded !== null) return crowded;
  const offeredMb = unreservedDiskMb(launch.remaining);
  return offeredMb < totalMb(missing)
    ? `Volume "${first.name}" cannot be created: the task's new volumes need ${totalMb(missing)} MB of unreserved disk, and the offer has ${offeredMb} MB`
    : checkVolumeLimits(launch.state, launch.total, launch.newVolumes.size + missing.length);
}

function totalMb(specs: readonly VolumeSpec[]): number {
  return specs.reduce((all, { sizeMb }) => all + sizeMb, 0);
}

/** The disk space has already been subtracted from the remaining resources. */
function createVolume(launch: LaunchContext, spec: VolumeUse): readonly Event[] {
  const { state, agentId, framework } = launch;
  const place = newPlace(state, agentOf(state, agentId), spec, launch.newVolumes.size);
  const [consumed, converted] = [unreservedDisk(spec.sizeMb), persistentDisk(place)];
  launch.newVolumes.set(spec.id, spec.sizeMb);
  launch.untouched = without(launch.untouched, consumed);
  launch.converted = without(launch.converted, consumed);
  launch.total = add(without(launch.total, consumed), converted);
  const by = { frameworkId: framework.id, operationId: null };
  return [
    { kind: "AgentResourcesConverted", agentId, operation: "CREATE", consumed, converted, by },
    { kind: "VolumeCreated", owner: spec.owner, name: spec.name, ...place },
  ];
}

function mounted(
  { owner, name, taskIds, isOfExecutor }: VolumeUse,
  { frameworkId, executor }: TaskLaunched | TaskGroupLaunched,
): Event {
  const users = [...taskIds].map((taskId) => ({
    frameworkId,
    taskId,
    ...(executor === null || !isOfExecutor ? {} : { executorId: executor.executorId }),
  }));
  return { kind: "VolumeMounted", owner, name, users };
}

/** Returns the events for the volumes that the task is the first to run with. */
export function initializedVolumes(
  state: ClusterState,
  task: Task,
  taskState: TaskStateName,
): readonly Event[] {
  if (taskState !== "TASK_RUNNING" && taskState !== "TASK_FINISHED") return [];
  const { volumes, rbdVolumes } = agentOf(state, task.agentId);
  if (volumes === undefined && rbdVolumes === undefined) return [];
  return [
    ...(volumes ?? []).flatMap(({ named }) => (named?.initialized === false ? named : [])),
    ...rbdVolumesOn(state, task.agentId).filter(({ rbd }) => !rbd?.initialized),
  ].flatMap((named) => {
    const { users = [] } = findNamedVolume(state, named) ?? {};
    const isUser = users.some(
      ({ frameworkId, taskId }) => taskId === task.id && frameworkId === task.frameworkId,
    );
    return isUser ? [{ kind: "VolumeInitialized", owner: named.owner, name: named.name } as const] : [];
  });
}
