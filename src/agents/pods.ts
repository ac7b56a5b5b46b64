// Launches task groups atomically. An executor of type DEFAULT becomes a pod, in which the agent runs each task in its
// own container. A custom executor receives the whole group.
import type { RunGroup } from "../contract/agent-protocol.ts";
import { durationMs } from "../contract/durations.ts";
import type { ExecutorInfo, TaskInfo } from "../contract/types.ts";
import { uuidFrom } from "../kernel/random.ts";
import { faultOfChecks } from "./checks/faults.ts";
import { commandSpec, podSpec, sandboxAround } from "./container-spec.ts";
import { addContainer, addTask, type Core, findExecutor, findTask, saveFramework, tasksIn } from "./core.ts";
import { dropTask } from "./dropped.ts";
import { launchWithFiles } from "./fetcher/files-first.ts";
import { deliver, runInExecutor } from "./launching.ts";
import { EXECUTOR_SHUTDOWN_GRACE_MS, KILL_GRACE_MS } from "./limits.ts";
import { limitsInPod, limitsOfPod } from "./limits-of-tasks.ts";
import { failForSecret, filesOf, newContainer, newTask, place, refuse } from "./new-records.ts";
import { type ContainerRecord, isTerminal } from "./records.ts";
import { resizeExecutor } from "./resizing.ts";
import type { ContainerLimits } from "./runtime.ts";
import { faultOfCommand } from "./runtimes/check-spec.ts";
import { nestedSandboxPath } from "./sandbox-layout.ts";
import { unsupportedBy, unsupportedPod } from "./unsupported.ts";
import { tasksWithin } from "./views/facts.ts";
import { type Claim, claimVolumes, pathsOf, withVolumes } from "./volume-claims.ts";

interface Group {
  readonly frameworkId: string;
  readonly executor: ExecutorInfo;
  readonly tasks: readonly TaskInfo[];
}

/** Ignores a group that the agent already has, because a new leader may send it again. */
export function runGroup(core: Core, frame: RunGroup): void {
  const { framework, executor, joinsExecutor, tasks, secretError } = frame;
  const frameworkId = framework.id?.value;
  if (frameworkId === undefined || core.agentId === null || core.leaving !== null) {
    core.tracer.warn("task group launch rejected", { frameworkId, leaving: core.leaving });
    return;
  }
  if (tasks.some(({ task_id }) => findTask(core, frameworkId, task_id.value) !== undefined)) return;
  saveFramework(core, frameworkId, framework);
  const group = { frameworkId, executor, tasks: tasks.map((task) => ({ ...task, executor })) };
  const running = findExecutor(core, frameworkId, executor.executor_id.value);
  if (core.drain !== null) drop(core, group, "REASON_AGENT_DRAINING");
  else if (running?.ending || (running === undefined && joinsExecutor))
    drop(core, group, "REASON_EXECUTOR_TERMINATED");
  else if (secretError !== undefined)
    for (const task of group.tasks) failForSecret(core, frameworkId, task, secretError);
  else if (executor.type === "DEFAULT") runInPod(core, group, running);
  else runInCustomExecutor(core, group);
}

function drop(core: Core, { frameworkId, tasks }: Group, reason: Parameters<typeof dropTask>[2]): void {
  for (const task of tasks) dropTask(core, newTask(frameworkId, task, null), reason);
}

function refuseAll(core: Core, { frameworkId, tasks }: Group, message: string): void {
  for (const task of tasks) refuse(core, frameworkId, task, message, "REASON_TASK_GROUP_INVALID");
}

/**
 * Volumes are attached per task. A task whose volumes cannot be attached fails alone, and the executor decides about
 * the rest of the group.
 */
function runInCustomExecutor(core: Core, group: Group): void {
  const { frameworkId, tasks } = group;
  const unsupported = tasks.flatMap((task) => unsupportedBy(task, core.settings.runtime));
  if (unsupported.length > 0) {
    refuseAll(core, group, `This agent does not support: ${[...new Set(unsupported)].join("; ")}`);
    return;
  }
  const claims = claimAll(core, group, tasks);
  if (claims === null) return;
  const id = uuidFrom(core.random);
  tasks.forEach((task, at) => {
    const claim = claims[at];
    if (claim !== undefined)
      runInExecutor(core, frameworkId, { ...task, executor: group.executor }, claim, id);
  });
  const container = findExecutor(core, frameworkId, group.executor.executor_id.value);
  if (container === undefined) return;
  for (const task of tasksIn(core, container.containerId)) {
    if (task.group === id) deliver(core, container, task);
  }
}

/** Returns null, after rejecting or dropping the whole group, if any task's volumes are unavailable. */
function claimAll(
  core: Core,
  group: Group,
  tasks: readonly Parameters<typeof claimVolumes>[2][],
): readonly Claim[] | null {
  const claims: Claim[] = [];
  for (const task of tasks) {
    const claim = claimVolumes(core, group.frameworkId, task);
    if (claim.kind === "known") claims.push(claim);
    else if (claim.kind === "invalid") refuseAll(core, group, claim.fault);
    else drop(core, group, "REASON_RESOURCES_UNKNOWN");
    if (claim.kind !== "known") return null;
  }
  return claims;
}

function runInPod(core: Core, group: Group, running: ContainerRecord | undefined): void {
  const alone = group.tasks.map(({ executor: _, ...task }) => task);
  const claims = claimAll(core, group, alone);
  if (claims === null) return;
  const limits = limitsOfPod(group.executor, [...liveTasksIn(core, running), ...alone]);
  const pod = running ?? newPod(core, group, limits);
  if (pod === null) return;
  const unsupported = unsupportedIn(core, group.executor, pod, alone);
  if (unsupported.length > 0) {
    refuseAll(core, group, `This agent does not support: ${unsupported.join("; ")}`);
    return;
  }
  const id = uuidFrom(core.random);
  const members = alone.map((task, at) =>
    newMember(core, pod, id, task, limitsInPod(task, limits), claims[at]),
  );
  const faults = members.map(({ spec }, at) => faultOfCommand(spec) ?? faultOfChecks(alone[at] ?? {}, spec));
  const fault = faults.find((each) => each !== null);
  if (fault === undefined) launchMembers(core, group, pod, members);
  else refuseAll(core, group, `The group cannot be started: ${fault}`);
}

function unsupportedIn(
  { settings }: Core,
  executor: ExecutorInfo,
  pod: ContainerRecord,
  tasks: readonly TaskInfo[],
): readonly string[] {
  const around = sandboxAround(settings, pod);
  const ofTasks = tasks.flatMap((task) => unsupportedBy(task, settings.runtime, around));
  return [...new Set([...unsupportedPod(executor), ...ofTasks])];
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
  members.forEach((member, at) => {
    const task = tasks[at];
    if (task === undefined) return;
    addContainer(core, member);
    addTask(core, newTask(frameworkId, task, member.containerId));
  });
  resizeExecutor(core, pod);
  if (isNew) launchWithFiles(core, pod);
  else if (pod.phase === "running") for (const member of members) launchWithFiles(core, member);
}

/** Returns null, after rejecting or dropping the group, if the pod's volumes are unavailable. */
function newPod(core: Core, group: Group, limits: ContainerLimits): ContainerRecord | null {
  const { frameworkId, executor } = group;
  const claims = claimAll(core, group, [{ task_id: executor.executor_id, executor }]);
  if (claims === null) return null;
  const volumes = claims.flatMap((claim) => claim.executor);
  const executorId = executor.executor_id.value;
  const placement = place(core, frameworkId, executorId);
  const spec = withVolumes(podSpec(placement, executor, limits), volumes);
  const graceMs = durationMs(executor.shutdown_grace_period, EXECUTOR_SHUTDOWN_GRACE_MS);
  const record = newContainer(placement, executorId, executor, spec, graceMs);
  return { ...record, ...pathsOf(volumes), kind: "pod" };
}

function newMember(
  core: Core,
  pod: ContainerRecord,
  group: string,
  task: TaskInfo,
  limits: ContainerLimits,
  claim: Claim | undefined,
): ContainerRecord {
  const { frameworkId, executorId } = pod;
  const placement = place(core, frameworkId, executorId);
  const inPod = { ...placement, sandbox: nestedSandboxPath(pod.sandbox, placement.containerId), pod };
  const volumes = claim?.task ?? [];
  const spec = withVolumes(commandSpec(inPod, task, executorId, limits), volumes);
  const graceMs = durationMs(task.kill_policy?.grace_period, KILL_GRACE_MS);
  return {
    ...newContainer(inPod, executorId, null, spec, graceMs),
    ...pathsOf(volumes),
    ...filesOf(task.command),
    kind: "member",
    parent: pod.containerId,
    group,
  };
}
