// Launches task groups atomically. An executor of type DEFAULT becomes a pod, in which the agent runs each task in its
// own container. A custom executor receives the whole group.

import type { RunGroup } from "../../contract/agent-protocol.ts";
import { durationMs } from "../../contract/durations.ts";
import type { LaunchImages } from "../../contract/images/frames.ts";
import type { ExecutorInfo, TaskInfo } from "../../contract/types.ts";
import type { TaskScope } from "../../kernel/namespaced-names.ts";
import { randomUuid } from "../../kernel/random.ts";
import { type ContainerRecord, isTerminal } from "../checkpoints/records.ts";
import { validateChecks } from "../checks/validation.ts";
import { commandSpec, parentSandbox, podSpec } from "../container-spec/container-spec.ts";
import { podLimits, podMemberLimits } from "../container-spec/resource-limits.ts";
import { unsupportedFeatures, unsupportedPodFeatures } from "../container-spec/unsupported.ts";
import { EXECUTOR_SHUTDOWN_GRACE_MS, KILL_GRACE_MS } from "../limits.ts";
import type { ContainerLimits } from "../runtime.ts";
import { validateCommand } from "../runtimes/validate-spec.ts";
import { nestedSandboxPath } from "../sandboxes/layout.ts";
import { tasksWithin } from "../views/agent-state.ts";
import { claimVolumes, type VolumeClaim, volumePaths, withVolumes } from "../volumes/claims.ts";
import { addContainer, addTask, type Core, findExecutor, findTask, saveFramework, tasksIn } from "./core.ts";
import { dropTask } from "./drop-task.ts";
import { fetchAndLaunch } from "./fetch-and-launch.ts";
import { deliverTask, runInExecutor } from "./launching.ts";
import {
  createPlacement,
  failForSecret,
  newContainer,
  newTask,
  rejectTask,
  urisToFetch,
} from "./new-records.ts";
import { resizeExecutor } from "./resizing.ts";

interface Group {
  readonly frameworkId: string;
  readonly executor: ExecutorInfo;
  readonly tasks: readonly TaskInfo[];
  readonly scope: TaskScope | undefined;
  readonly images: LaunchImages | undefined;
  readonly architectures?: readonly string[] | undefined;
}

/** Ignores a group that the agent already has, because a new leader may send it again. */
export function runGroup(core: Core, frame: RunGroup): void {
  const { framework, executor, joinsExecutor, tasks, secretError } = frame;
  const frameworkId = framework.id?.value;
  if (frameworkId === undefined || core.agentId === null || core.shutdown !== null) {
    core.logger.warn("task group launch rejected", { frameworkId, shutdown: core.shutdown });
    return;
  }
  if (tasks.some(({ task_id }) => findTask(core, frameworkId, task_id.value) !== undefined)) return;
  saveFramework(core, frameworkId, framework);
  const group = {
    frameworkId,
    executor,
    scope: frame.scope,
    images: frame.images,
    architectures: frame.architectures,
    tasks: tasks.map((task) => ({ ...task, executor })),
  };
  const running = findExecutor(core, frameworkId, executor.executor_id.value);
  if (core.drain !== null) dropGroup(core, group, "REASON_AGENT_DRAINING");
  else if (running?.ending || (running === undefined && joinsExecutor))
    dropGroup(core, group, "REASON_EXECUTOR_TERMINATED");
  else if (secretError !== undefined)
    for (const task of group.tasks) failForSecret(core, frameworkId, task, secretError);
  else if (executor.type === "DEFAULT") runInPod(core, group, running);
  else runInCustomExecutor(core, group);
}

function dropGroup(core: Core, { frameworkId, tasks }: Group, reason: Parameters<typeof dropTask>[2]): void {
  for (const task of tasks) dropTask(core, newTask(frameworkId, task, null), reason);
}

function rejectGroup(core: Core, { frameworkId, tasks }: Group, message: string): void {
  for (const task of tasks) rejectTask(core, frameworkId, task, message, "REASON_TASK_GROUP_INVALID");
}

/**
 * Volumes are attached per task. A task whose volumes cannot be attached fails alone, and the executor decides about
 * the rest of the group.
 */
function runInCustomExecutor(core: Core, group: Group): void {
  const { frameworkId, tasks } = group;
  const unsupported = tasks.flatMap((task) => unsupportedFeatures(task, core.settings.runtime));
  if (unsupported.length > 0) {
    rejectGroup(core, group, `This agent does not support: ${[...new Set(unsupported)].join("; ")}`);
    return;
  }
  const claims = claimAll(core, group, tasks);
  if (claims === null) return;
  const id = randomUuid(core.random);
  tasks.forEach((task, index) => {
    const claim = claims[index];
    if (claim !== undefined)
      runInExecutor(core, frameworkId, { ...task, executor: group.executor }, claim, {
        group: id,
        scope: group.scope,
        images: group.images,
      });
  });
  const container = findExecutor(core, frameworkId, group.executor.executor_id.value);
  if (container === undefined) return;
  for (const task of tasksIn(core, container.containerId)) {
    if (task.group === id) deliverTask(core, container, task);
  }
}

/** Returns null, after rejecting or dropping the whole group, if any task's volumes are unavailable. */
function claimAll(
  core: Core,
  group: Group,
  tasks: readonly Parameters<typeof claimVolumes>[2][],
): readonly VolumeClaim[] | null {
  const claims: VolumeClaim[] = [];
  for (const task of tasks) {
    const claim = claimVolumes(core, group.frameworkId, task, group.scope);
    if (claim.kind === "known") claims.push(claim);
    else if (claim.kind === "invalid") rejectGroup(core, group, claim.error);
    else dropGroup(core, group, "REASON_RESOURCES_UNKNOWN");
    if (claim.kind !== "known") return null;
  }
  return claims;
}

function runInPod(core: Core, group: Group, running: ContainerRecord | undefined): void {
  const commandTasks = group.tasks.map(({ executor: _, ...task }) => task);
  const claims = claimAll(core, group, commandTasks);
  if (claims === null) return;
  const limits = podLimits(group.executor, [...liveTasksIn(core, running), ...commandTasks]);
  const pod = running ?? newPod(core, group, limits);
  if (pod === null) return;
  const unsupported = unsupportedGroupFeatures(core, group.executor, pod, commandTasks);
  if (unsupported.length > 0) {
    rejectGroup(core, group, `This agent does not support: ${unsupported.join("; ")}`);
    return;
  }
  const id = randomUuid(core.random);
  const members = commandTasks.map((task, index) =>
    newMember(core, pod, { ...group, id }, task, podMemberLimits(task, limits), claims[index]),
  );
  const errors = members.map(
    ({ spec }, index) => validateCommand(spec) ?? validateChecks(commandTasks[index] ?? {}, spec),
  );
  const error = errors.find((candidate) => candidate !== null);
  if (error === undefined) launchMembers(core, group, pod, members);
  else rejectGroup(core, group, `The group cannot be started: ${error}`);
}

function unsupportedGroupFeatures(
  { settings }: Core,
  executor: ExecutorInfo,
  pod: ContainerRecord,
  tasks: readonly TaskInfo[],
): readonly string[] {
  const podSandbox = parentSandbox(settings, pod);
  const taskFeatures = tasks.flatMap((task) => unsupportedFeatures(task, settings.runtime, podSandbox));
  return [...new Set([...unsupportedPodFeatures(executor), ...taskFeatures])];
}

function liveTasksIn(core: Core, pod: ContainerRecord | undefined): readonly TaskInfo[] {
  const tasks = pod === undefined ? [] : tasksWithin(core, pod.containerId);
  return tasks.filter(({ state }) => !isTerminal(state)).map(({ info }) => info);
}

/** If the pod is not running yet, its members are launched when it is. */
function launchMembers(
  core: Core,
  { frameworkId, tasks }: Group,
  pod: ContainerRecord,
  members: readonly ContainerRecord[],
): void {
  const isNew = !core.containers.has(pod.containerId);
  if (isNew) addContainer(core, pod);
  members.forEach((member, index) => {
    const task = tasks[index];
    if (task === undefined) return;
    addContainer(core, member);
    addTask(core, newTask(frameworkId, task, member.containerId));
  });
  resizeExecutor(core, pod);
  if (isNew) fetchAndLaunch(core, pod);
  else if (pod.phase === "running") for (const member of members) fetchAndLaunch(core, member);
}

/** Returns null, after rejecting or dropping the group, if the pod's volumes are unavailable. */
function newPod(core: Core, group: Group, limits: ContainerLimits): ContainerRecord | null {
  const { frameworkId, executor } = group;
  const claims = claimAll(core, group, [{ task_id: executor.executor_id, executor }]);
  if (claims === null) return null;
  const volumes = claims.flatMap((claim) => claim.executor);
  const executorId = executor.executor_id.value;
  const placement = createPlacement(core, frameworkId, executorId);
  const spec = withVolumes(podSpec({ ...placement, scope: group.scope }, executor, limits), volumes);
  const graceMs = durationMs(executor.shutdown_grace_period, EXECUTOR_SHUTDOWN_GRACE_MS);
  const record = newContainer(placement, executorId, executor, spec, graceMs);
  return { ...record, ...volumePaths(volumes), kind: "pod" };
}

function newMember(
  core: Core,
  pod: ContainerRecord,
  { id: group, scope, images, architectures }: Group & { readonly id: string },
  task: TaskInfo,
  limits: ContainerLimits,
  claim: VolumeClaim | undefined,
): ContainerRecord {
  const { frameworkId, executorId } = pod;
  const placement = createPlacement(core, frameworkId, executorId);
  const inPod = { ...placement, sandbox: nestedSandboxPath(pod.sandbox, placement.containerId), pod };
  const volumes = claim?.task ?? [];
  const spec = withVolumes(
    commandSpec({ ...inPod, scope, images, architectures }, task, executorId, limits),
    volumes,
  );
  const graceMs = durationMs(task.kill_policy?.grace_period, KILL_GRACE_MS);
  return {
    ...newContainer(inPod, executorId, null, spec, graceMs),
    ...volumePaths(volumes),
    ...urisToFetch(task.command),
    kind: "member",
    parent: pod.containerId,
    group,
  };
}
