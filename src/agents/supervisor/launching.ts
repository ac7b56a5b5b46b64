// Accepts tasks: validates them, assigns each a container or an executor, and starts the launch. Everything is
// checkpointed before the runtime is called, so that tasks survive a crash of the agent.

import type { RunTask } from "../../contract/agent-protocol.ts";
import { durationMs } from "../../contract/durations.ts";
import type { LaunchImages } from "../../contract/images/frames.ts";
import type { ExecutorInfo, TaskInfo } from "../../contract/types.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { type ContainerRecord, isTerminal, type TaskRecord, taskKey } from "../checkpoints/records.ts";
import { validateChecks } from "../checks/validation.ts";
import { commandSpec, executorSpec } from "../container-spec/container-spec.ts";
import { unsupportedFeatures } from "../container-spec/unsupported.ts";
import type { LaunchTasks } from "../frames.ts";
import { assignTaskGpus, countGpus, currentSpec, lacksGpus, NO_FREE_GPU } from "../gpus/assignment.ts";
import { EXECUTOR_SHUTDOWN_GRACE_MS, KILL_GRACE_MS } from "../limits.ts";
import { delegationOf } from "../networks/joined-spec.ts";
import { allocatedRole } from "../policy/launch-policy.ts";
import { validateCommand } from "../runtimes/validate-spec.ts";
import {
  claimVolumes,
  taskVolumeFields,
  type VolumeClaim,
  validateAttach,
  volumePaths,
  withVolumes,
} from "../volumes/claims.ts";
import { areVolumesReady, releaseVolumes } from "../volumes/volumes.ts";
import {
  addContainer,
  addTask,
  type Core,
  containerOf,
  emitEffect,
  findExecutor,
  findTask,
  saveFramework,
  saveTask,
  sendToExecutor,
  tasksIn,
} from "./core.ts";
import { dropForGpu, dropTask } from "./drop-task.ts";
import { fetchAndLaunch } from "./fetch-and-launch.ts";
import {
  createPlacement,
  failForSecret,
  newContainer,
  newTask,
  rejectTask,
  urisToFetch,
} from "./new-records.ts";
import { resizeExecutor } from "./resizing.ts";
import { withSharedNetwork } from "./shared-network.ts";
import { enqueueStatus } from "./status-streams.ts";
import { agentStatus } from "./statuses.ts";

interface ExecutorLaunch {
  readonly group?: string;
  readonly scope?: TaskScope | undefined;
  readonly images?: LaunchImages | undefined;
}

/** Ignores a task that the agent already has, because a new leader may send it again. */
export function runTask(core: Core, frame: RunTask): void {
  const frameworkId = frame.framework.id?.value;
  const taskId = frame.task.task_id.value;
  if (frameworkId === undefined || core.agentId === null || core.shutdown !== null) {
    core.logger.warn("task launch rejected", { frameworkId, taskId, shutdown: core.shutdown });
    return;
  }
  if (findTask(core, frameworkId, taskId) !== undefined) return;
  saveFramework(core, frameworkId, frame.framework);
  if (core.drain !== null) {
    dropTask(core, newTask(frameworkId, frame.task, null), "REASON_AGENT_DRAINING");
    return;
  }
  if (frame.secretError !== undefined) {
    failForSecret(core, frameworkId, frame.task, frame.secretError);
    return;
  }
  const unsupported = unsupportedFeatures(frame.task, core.settings.runtime, undefined, true);
  if (unsupported.length > 0) {
    rejectTask(core, frameworkId, frame.task, `This agent does not support: ${unsupported.join("; ")}`);
    return;
  }
  const { executor } = frame.task;
  const startsExecutor =
    executor !== undefined && findExecutor(core, frameworkId, executor.executor_id.value) === undefined;
  const delegation = startsExecutor ? {} : delegationOf(frame.task, undefined, frame.scope);
  if (typeof delegation === "string") {
    rejectTask(core, frameworkId, frame.task, delegation);
    return;
  }
  const claim = claimVolumes(core, frameworkId, frame.task, frame.scope);
  if (claim.kind === "invalid") rejectTask(core, frameworkId, frame.task, claim.error);
  else if (claim.kind === "unknown") {
    dropTask(core, newTask(frameworkId, frame.task, null), "REASON_RESOURCES_UNKNOWN");
  } else if (frame.task.executor === undefined) runCommand(core, frameworkId, frame, claim);
  else runInExecutor(core, frameworkId, withIds(frame.task, frame.task.executor, frameworkId), claim, frame);
}

/** Equivalent to one `run` frame per task. */
export function runTasks(core: Core, { framework, tasks, scope }: LaunchTasks): void {
  for (const task of tasks) runTask(core, { kind: "run", framework, task, ...(scope && { scope }) });
}

function runCommand(
  core: Core,
  frameworkId: string,
  { task: info, scope, images, architectures }: RunTask,
  { task: volumes }: VolumeClaim,
): void {
  const placement = createPlacement(core, frameworkId, info.task_id.value);
  const graceMs = durationMs(info.kill_policy?.grace_period, KILL_GRACE_MS);
  const own = withVolumes(commandSpec({ ...placement, scope, images, architectures }, info), volumes);
  const spec = withSharedNetwork(core, frameworkId, info, scope, own);
  const error = typeof spec === "string" ? spec : (validateCommand(spec) ?? validateChecks(info, spec));
  if (typeof spec === "string" || error !== null) {
    rejectTask(core, frameworkId, info, `The task cannot be started: ${error}`);
    return;
  }
  const container = newContainer(placement, info.task_id.value, null, spec, graceMs);
  const record = { ...container, ...volumePaths(volumes), ...urisToFetch(info.command) };
  addContainer(core, record);
  addTask(core, newTask(frameworkId, info, container.containerId));
  fetchAndLaunch(core, record);
}

/**
 * @param launch `group` is the id of the task's group, if any. The executor receives the group when `deliverTask` is called and all
 * of the group's tasks are ready.
 */
export function runInExecutor(
  core: Core,
  frameworkId: string,
  info: TaskInfo & { executor: ExecutorInfo },
  claim: VolumeClaim,
  launch: ExecutorLaunch,
): void {
  const { group } = launch;
  const running = findExecutor(core, frameworkId, info.executor.executor_id.value);
  if (running?.ending) {
    dropTask(core, newTask(frameworkId, info, null), "REASON_EXECUTOR_TERMINATED");
    return;
  }
  if (running === undefined) {
    startExecutor(core, frameworkId, info, claim, launch);
    return;
  }
  const error = validateAttach(core, running, claim.task);
  if (error !== null) {
    rejectTask(core, frameworkId, info, error);
    return;
  }
  const isPlain = running.spec.image === undefined;
  const attaching = (isPlain ? claim.task.length : countGpus(info.resources)) > 0 ? { attaching: true } : {};
  const task = {
    ...newTask(frameworkId, info, running.containerId),
    ...taskVolumeFields(claim.task),
    ...attaching,
    ...inGroup(group),
  };
  addTask(core, task);
  resizeExecutor(core, running);
  if (group === undefined) deliverTask(core, running, task);
}

/** As in Mesos, the first task's volumes are mounted when the executor starts. */
function startExecutor(
  core: Core,
  frameworkId: string,
  info: TaskInfo & { executor: ExecutorInfo },
  claim: VolumeClaim,
  { group, scope, images }: ExecutorLaunch,
): void {
  const { executor } = info;
  const executorId = executor.executor_id.value;
  const placement = createPlacement(core, frameworkId, executorId);
  const graceMs = durationMs(executor.shutdown_grace_period, EXECUTOR_SHUTDOWN_GRACE_MS);
  const spec = withVolumes(executorSpec({ ...placement, scope, images }, executor, [info]), [
    ...claim.executor,
    ...claim.task,
  ]);
  const delegation = validateCommand(spec) ?? delegationOf(info, spec, scope);
  if (typeof delegation === "string") {
    rejectTask(core, frameworkId, info, `The executor cannot be started: ${delegation}`);
    return;
  }
  const container = newContainer(placement, executorId, executor, { ...spec, ...delegation }, graceMs);
  const role = allocatedRole(info.resources);
  const record = {
    ...container,
    ...(role === undefined ? {} : { role }),
    ...volumePaths(claim.executor),
    ...urisToFetch(executor.command),
  };
  addContainer(core, record);
  const task = newTask(frameworkId, info, container.containerId);
  addTask(core, { ...task, ...taskVolumeFields(claim.task), ...inGroup(group) });
  fetchAndLaunch(core, record);
}

function inGroup(group: string | undefined): Pick<TaskRecord, "group"> {
  return group === undefined ? {} : { group };
}

/** Sends a task to its executor. Does nothing until the executor has subscribed. */
export function deliverTask(core: Core, container: ContainerRecord, task: TaskRecord): void {
  if (task.delivered || isTerminal(task.state) || !core.streamOf.has(container.containerId)) return;
  const tasks = task.group === undefined ? [task] : liveGroupTasks(core, container, task.group);
  if (lacksGpus(core, container, tasks)) {
    for (const member of tasks) dropForGpu(core, member, `Not launched: ${NO_FREE_GPU}`);
    return;
  }
  if (task.attaching === true) {
    attachVolumes(core, container, task);
    return;
  }
  if (tasks.some(({ attaching }) => attaching === true)) return;
  const infos = tasks.map((member) => assignTaskGpus(core, container, member));
  for (const member of tasks) {
    member.delivered = true;
    saveTask(core, member);
  }
  if (task.group === undefined)
    sendToExecutor(core, container, { type: "LAUNCH", launch: { task: infos[0] ?? task.info } });
  else
    sendToExecutor(core, container, { type: "LAUNCH_GROUP", launch_group: { task_group: { tasks: infos } } });
}

function liveGroupTasks(core: Core, { containerId }: ContainerRecord, group: string): readonly TaskRecord[] {
  return tasksIn(core, containerId).filter((task) => task.group === group && !isTerminal(task.state));
}

/** Attaches the task's volumes once they exist. The task is delivered after that. */
function attachVolumes(core: Core, container: ContainerRecord, task: TaskRecord): void {
  const key = taskKey(task.frameworkId, task.taskId);
  releaseVolumes(core, task.volumes);
  if (core.attaching.has(key) || !areVolumesReady(core, task.volumes)) return;
  core.attaching.add(key);
  const mounts = container.spec.image === undefined ? (task.mounts ?? []) : [];
  const { pid } = container;
  emitEffect(core, { do: "attach-volumes", taskKey: key, spec: currentSpec(core, container), pid, mounts });
}

/** Called after a volume was created, to deliver the tasks that were waiting for it. */
export function deliverWaitingTasks(core: Core): void {
  for (const task of core.tasks.values()) {
    if (task.attaching !== true || isTerminal(task.state)) continue;
    const container = containerOf(core, task);
    if (container !== undefined) deliverTask(core, container, task);
  }
}

export function onVolumesAttached(core: Core, key: string, error: string | null): void {
  core.attaching.delete(key);
  const task = core.tasks.get(key);
  const container = task === undefined ? undefined : containerOf(core, task);
  if (task === undefined || container === undefined || isTerminal(task.state)) return;
  if (error !== null) {
    failAttachment(core, task, error);
    return;
  }
  task.attaching = false;
  saveTask(core, task);
  deliverTask(core, container, task);
}

/** Fails the tasks that are waiting for a volume that cannot be created. */
export function failAttachments(core: Core, path: string, error: string): void {
  for (const task of core.tasks.values()) {
    const waits = task.attaching === true && !isTerminal(task.state);
    if (waits && task.volumes?.includes(path) === true) failAttachment(core, task, error);
  }
}

function failAttachment(core: Core, task: TaskRecord, error: string): void {
  const fields = { state: "TASK_FAILED", reason: "REASON_CONTAINER_UPDATE_FAILED", message: error } as const;
  enqueueStatus(core, task, agentStatus(core, task, fields));
}

/** The ExecutorInfo that an executor receives includes the framework id and a type (recorded: executor exchanges). */
function withIds(
  info: TaskInfo,
  executor: ExecutorInfo,
  frameworkId: string,
): TaskInfo & { executor: ExecutorInfo } {
  return { ...info, executor: { type: "CUSTOM", ...executor, framework_id: { value: frameworkId } } };
}
