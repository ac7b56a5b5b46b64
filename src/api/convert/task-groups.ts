// Converts LAUNCH_GROUP to the input of `decide`. Validation that needs no cluster state happens here, with Mesos'
// order and messages, and `decide` reports the error. One invalid task fails the whole group.

import { Packr } from "msgpackr";
import { AGENT_FRAME_BYTES_MAX } from "../../contract/agent-protocol.ts";
import { encodedTaskInfo } from "../../contract/codec/encoded.ts";
import { validateRunOptionsParameter } from "../../contract/container-options/run-options.ts";
import { linkedVolumes } from "../../contract/named-volumes.ts";
import type {
  ContainerInfo,
  ExecutorInfo,
  OfferOperationLaunchGroup,
  TaskInfo,
} from "../../contract/types.ts";
import { priorityOf } from "../../contract/workload-policy/priority.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import { type AgentId, asId, type ExecutorId, type RoleName, type TaskId } from "../../kernel/ids.ts";
import type { Result } from "../../kernel/result.ts";
import { NO_RESOURCES, type Resources, scalarOf } from "../../placement/resources/resources.ts";
import { maxPackedBytes } from "../../state/codec/packed-size.ts";
import type { LaunchGroup } from "../../state/commands.ts";
import type { FrameworkSpec, Opaque } from "../../state/model.ts";
import { opaqueEqual, withAllocation } from "../../state/opaque.ts";
import { networkRequestOf } from "../network/task-request.ts";
import { validateId } from "./ids.ts";
import { taskVolumes } from "./named-volumes.ts";
import { createResourcesParser, validateNoDuplicates } from "./resources.ts";
import { termsOf } from "./task-terms.ts";
import { validateLimits, validateTask } from "./tasks.ts";

/** The minimum resources of an executor, in thousandths. */
const CPU_MILLIS_MIN = 10;
const MEMORY_MILLIS_MIN = 32_000;

/** The bytes reserved in a frame for everything other than the framework, executor and tasks. */
const FRAME_OVERHEAD_BYTES = 1_024;

export interface GroupContext {
  readonly operationId: string | null;
  /** The role of the accepted offers. Null if the offers are unknown, in which case the ACCEPT is rejected anyway. */
  readonly role: RoleName | null;
  readonly framework: FrameworkSpec | undefined;
  /** The TaskInfos in their original encoding. */
  readonly encoded: ReadonlyMap<object, EncodedMessage> | null;
}

export function toLaunchGroup(
  { executor, task_group }: OfferOperationLaunchGroup,
  { operationId, role, framework, encoded }: GroupContext,
): LaunchGroup {
  const parseResources = createResourcesParser();
  const infos = task_group.tasks ?? [];
  const taskResources = infos.map((info) => parseResources(info.resources ?? []));
  const executorResources = parseResources(executor.resources ?? []);
  const volumes = infos.map((info) =>
    executor.type === "DEFAULT"
      ? taskVolumes([executor.container, info.container])
      : taskVolumes([executor.container], linkedVolumes({ ...info, executor })),
  );
  return {
    kind: "launch-group",
    operationId,
    executor: {
      executorId: asId<ExecutorId>(executor.executor_id.value),
      resources: resourcesOrNone(executorResources),
      wire: { ...executor },
      limitsEachTask: infos.some((info) => !sharesCgroups(info)),
    },
    tasks: infos.map((info, at) => ({
      taskId: asId<TaskId>(info.task_id.value),
      agentId: asId<AgentId>(info.agent_id.value),
      resources: resourcesOrNone(taskResources[at]),
      ...volumes[at],
      ...priorityOf(info),
      ...termsOf(info),
      wire: wireOf(info, encoded),
      ...networkRequestOf(info, executor),
    })),
    invalid:
      validateTasks(infos, taskResources, role) ??
      validateExecutor(executor, executorResources) ??
      validateRunOptionsParameter(executor.container) ??
      validateGroup(infos, executor) ??
      volumes.find(({ error }) => error !== undefined)?.error ??
      validateSize(infos, executor, framework, role),
  };
}

function resourcesOrNone(resources: Result<Resources, string> | undefined): Resources {
  return resources?.ok === true ? resources.value : NO_RESOURCES;
}

/** Strips the task's executor, which is stored once for the group. */
function wireOf(info: TaskInfo, encoded: GroupContext["encoded"]): EncodedMessage {
  const { executor, ...bare } = info;
  return executor === undefined ? (encoded?.get(info) ?? encodedTaskInfo(info)) : encodedTaskInfo(bare);
}

function validateTasks(
  infos: readonly TaskInfo[],
  taskResources: readonly Result<Resources, string>[],
  role: RoleName | null,
): string | null {
  for (const [at, info] of infos.entries()) {
    const resources = taskResources[at];
    const error =
      resources?.ok === false ? resources.error : (validateTask(info, role) ?? validateGroupTask(info));
    if (error !== null) return `Task '${info.task_id.value}' is invalid: ${error}`;
  }
  return null;
}

function validateGroupTask({
  container,
  health_check,
  check,
  limits,
  resources = [],
}: TaskInfo): string | null {
  const hasOwnNetwork = (container?.network_infos ?? []).length > 0;
  for (const type of [health_check?.type, check?.type]) {
    if (hasOwnNetwork && (type === "HTTP" || type === "TCP")) {
      return "HTTP and TCP health checks are not supported for nested containers not joining parent's network";
    }
  }
  if (container?.type === "DOCKER") return "Docker ContainerInfo is not supported on the task";
  const isLimited = limits !== undefined && Object.keys(limits).length > 0;
  return isLimited && sharesCgroups({ container })
    ? "Resource limits may only be set for tasks within a task group when the 'share_cgroups' field is set to 'false'"
    : validateLimits({ limits, resources });
}

/** Defaults to true. */
function sharesCgroups({ container }: { readonly container?: ContainerInfo | undefined }): boolean {
  return container?.linux_info?.share_cgroups ?? true;
}

function validateExecutor(executor: ExecutorInfo, resources: Result<Resources, string>): string | null {
  const id = executor.executor_id.value;
  const error = validateExecutorType(executor) ?? validateId(id);
  if (error !== null) return error;
  if ((executor.shutdown_grace_period?.nanoseconds ?? 0n) < 0n) {
    return "ExecutorInfo's 'shutdown_grace_period' must be non-negative";
  }
  if (!resources.ok) return `Executor uses invalid resources: ${resources.error}`;
  const [cpus, mem, disk] = ["cpus", "mem", "disk"].map((name) => scalarOf(resources.value, name));
  if ((cpus ?? 0) < CPU_MILLIS_MIN) {
    return `Executor '${id}' uses less CPUs (${formatAmount(cpus)}) than the minimum required (${formatAmount(CPU_MILLIS_MIN)})`;
  }
  if ((mem ?? 0) < MEMORY_MILLIS_MIN) {
    return `Executor '${id}' uses less memory (${formatAmount(mem)}MB) than the minimum required (${formatAmount(MEMORY_MILLIS_MIN)}MB)`;
  }
  return (disk ?? 0) > 0 ? null : `Executor '${id}' uses no disk`;
}

function formatAmount(millis = 0): string {
  return millis === 0 ? "None" : String(millis / 1_000);
}

/**
 * Unlike Mesos, this accepts `share_cgroups: true` on an executor. It has no effect, and clients, including the SDK,
 * send it because it is the field's default.
 */
function validateExecutorType({ type, command, container }: ExecutorInfo): string | null {
  if (type === undefined) return "'ExecutorInfo.type' must be set";
  switch (type) {
    case "DEFAULT":
      if (command !== undefined) return "'ExecutorInfo.command' must not be set for 'DEFAULT' executor";
      if (container === undefined) return null;
      if (container.type !== "MESOS") {
        return "'ExecutorInfo.container.type' must be 'MESOS' for 'DEFAULT' executor";
      }
      return container.mesos?.image === undefined
        ? null
        : "'ExecutorInfo.container.mesos.image' must not be set for 'DEFAULT' executor";
    case "CUSTOM":
      if (command === undefined) return "'ExecutorInfo.command' must be set for 'CUSTOM' executor";
      return container?.type === "DOCKER" ? "Docker ContainerInfo is not supported on the executor" : null;
    default:
      return "Unknown executor type";
  }
}

function validateGroup(infos: readonly TaskInfo[], executor: ExecutorInfo): string | null {
  const ids = new Set(infos.map(({ task_id }) => task_id.value));
  if (ids.size < infos.length) return "Two tasks of the task group have the same ID";
  const other = infos.find((info) => info.executor !== undefined && !opaqueEqual(info.executor, executor));
  if (other !== undefined) {
    return `The \`ExecutorInfo\` of task '${other.task_id.value}' is different from executor '${executor.executor_id.value}'`;
  }
  if (new Set(infos.map(sharesCgroups)).size > 1) {
    return "If set, the value of 'share_cgroups' must be the same for all tasks in each task group and under a single executor";
  }
  const repeated = validateNoDuplicates([executor, ...infos].flatMap(({ resources = [] }) => resources));
  return repeated === null ? null : `Task group and executor use invalid resources: ${repeated}`;
}

/** The whole group must fit in one frame to the agent. */
function validateSize(
  infos: readonly TaskInfo[],
  executor: ExecutorInfo,
  framework: FrameworkSpec | undefined,
  role: RoleName | null,
): string | null {
  const filled = (message: object) => withAllocation(message as Opaque, role ?? asId<RoleName>("*"));
  const frame = [framework?.wire ?? {}, filled(executor), ...infos.map(filled)];
  const bytesMax = AGENT_FRAME_BYTES_MAX - FRAME_OVERHEAD_BYTES;
  if (maxPackedBytes(frame) <= bytesMax) return null;
  return new Packr({ useRecords: false }).pack(frame).length <= bytesMax
    ? null
    : `The task group is too large: a message to an agent is limited to ${AGENT_FRAME_BYTES_MAX} bytes (AGENT_FRAME_BYTES_MAX)`;
}
