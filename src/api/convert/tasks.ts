// Converts a TaskInfo to the input of `decide`. Validation that needs no cluster state happens here, and `decide`
// reports the error as TASK_ERROR.

import { encodedTaskInfo } from "../../contract/codec/encoded.ts";
import { validateRunOptionsParameter } from "../../contract/container-options/run-options.ts";
import { linkedVolumes } from "../../contract/named-volumes.ts";
import type { DurationInfo, ExecutorInfo, TaskInfo } from "../../contract/types.ts";
import { priorityOf, validatePriority } from "../../contract/workload-policy/priority.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import { type AgentId, asId, type ExecutorId, type TaskId } from "../../kernel/ids.ts";
import { ok, type Result } from "../../kernel/result.ts";
import { NO_RESOURCES, type Resources } from "../../placement/resources/resources.ts";
import type { TaskSpec } from "../../state/commands.ts";
import { networkRequestOf } from "../network/task-request.ts";
import { validateId } from "./ids.ts";
import { taskVolumes } from "./named-volumes.ts";
import { allocationRoles, resourcesFromWire, validateNoDuplicates } from "./resources.ts";
import { termsOf } from "./task-terms.ts";

const NONE: Result<Resources, string> = ok(NO_RESOURCES);

interface TaskValidationError {
  readonly text: string;
  /**
   * Whether the error fails the operation's other tasks too, because Mesos validates the resources of the whole
   * operation first.
   */
  readonly failsOperation: boolean;
}

/**
 * @param role the role of the accepted offers; null if they are unknown, in which case the ACCEPT is rejected anyway
 * @param encoded the TaskInfo in its original encoding; encoded here if absent
 * @param parseResources a memoizing parser shared by all tasks of the call
 */
export function taskSpec(
  info: TaskInfo,
  role: string | null,
  encoded?: EncodedMessage,
  parseResources = resourcesFromWire,
): TaskSpec {
  const resources = parseResources(info.resources ?? []);
  const executorResources =
    info.executor === undefined ? NONE : parseResources(info.executor.resources ?? []);
  const error = validateTaskInfo(info, role, resources, executorResources);
  const { volumes, error: volumeError } = taskVolumes(
    [(info.executor ?? info).container],
    linkedVolumes(info),
  );
  return {
    taskId: asId<TaskId>(info.task_id.value),
    name: info.name,
    agentId: asId<AgentId>(info.agent_id.value),
    resources: resources.ok ? resources.value : NO_RESOURCES,
    executor: executorOf(info.executor, executorResources),
    hasCommand: info.command !== undefined,
    invalid: error?.text ?? volumeError ?? null,
    poisonsOperation: error?.failsOperation ?? false,
    wire: info.executor === undefined ? (encoded ?? encodedTaskInfo(info)) : { ...info },
    // V8 adds the fields after a spread one by one, so the spreads come last.
    ...priorityOf(info),
    ...termsOf(info),
    ...(volumes === undefined ? undefined : { volumes }),
    ...networkRequestOf(info, info.executor),
  };
}

function executorOf(
  executor: ExecutorInfo | undefined,
  resources: Result<Resources, string>,
): TaskSpec["executor"] {
  if (executor === undefined) return null;
  return {
    executorId: asId<ExecutorId>(executor.executor_id.value),
    resources: resources.ok ? resources.value : NO_RESOURCES,
    wire: { ...executor },
  };
}

function validateTaskInfo(
  info: TaskInfo,
  role: string | null,
  resources: Result<Resources, string>,
  executorResources: Result<Resources, string>,
): TaskValidationError | null {
  if (!resources.ok) return operationError(resources.error);
  if (!executorResources.ok) return operationError(executorResources.error);
  const repeated =
    validateNoDuplicates(info.resources ?? []) ?? validateNoDuplicates(info.executor?.resources ?? []);
  if (repeated !== null) return operationError(repeated);
  const error =
    validateTask(info, role) ?? validateLimits(info) ?? validateCommand(info) ?? validateExecutor(info);
  return error === null ? null : { text: error, failsOperation: false };
}

/** The checks that apply with any executor. The task's resources must already have been parsed successfully. */
export function validateTask(info: TaskInfo, role: string | null): string | null {
  return (
    validateId(info.task_id.value) ??
    validateTimes(info) ??
    validateResources(info, role) ??
    validatePriority(info) ??
    validateRunOptionsParameter(info.container) ??
    validateRunOptionsParameter(info.executor?.container)
  );
}

function validateTimes({ kill_policy, max_completion_time }: TaskInfo): string | null {
  if (isNegative(kill_policy?.grace_period)) return "Task's 'kill_policy.grace_period' must be non-negative";
  return isNegative(max_completion_time) ? "Task's `max_completion_time` must be non-negative" : null;
}

function isNegative(duration: DurationInfo | undefined): boolean {
  return duration !== undefined && duration.nanoseconds < 0n;
}

/** Validates the limits up to which a task may exceed its requests. */
export function validateLimits({
  limits,
  resources = [],
}: Pick<TaskInfo, "resources"> & { readonly limits?: TaskInfo["limits"] | undefined }): string | null {
  if (limits === undefined) return null;
  for (const [name, { value }] of Object.entries(limits)) {
    if (name !== "cpus" && name !== "mem") {
      return "Only cpus and mem may be included in a task's resource limits";
    }
    const requests = resources.filter((resource) => resource.name === name);
    const request = requests.reduce((all, { scalar }) => all + (scalar?.value ?? 0), 0);
    if (requests.length === 0)
      return `When a limit of ${name} is specified, a request must also be specified`;
    if (!(value >= request)) return `The limit of ${name} must be greater than or equal to the request`;
  }
  return null;
}

function operationError(text: string): TaskValidationError {
  return { text, failsOperation: true };
}

function validateResources(info: TaskInfo, role: string | null): string | null {
  const taskResources = info.resources ?? [];
  if (taskResources.length === 0) return "Task uses no resources";
  const all =
    info.executor?.resources === undefined ? taskResources : [...taskResources, ...info.executor.resources];
  const error = validateAllocationRole(all, role);
  if (error !== null) return error;
  return mixesRevocable(all) ? "Task and executor mix revocable and other resources of one name" : null;
}

function validateAllocationRole(all: NonNullable<TaskInfo["resources"]>, role: string | null): string | null {
  if (all.every(({ allocation_info }) => (allocation_info?.role ?? role) === role)) return null;
  const [allocationRole, other] = allocationRoles(all);
  if (other !== undefined) return "The resources of the task are allocated to more than one role";
  if (role === null) return null;
  return `The resources of the task are allocated to role '${allocationRole}', the offers to role '${role}'`;
}

function mixesRevocable(all: NonNullable<TaskInfo["resources"]>): boolean {
  if (all.every((each) => each.revocable === undefined)) return false;
  const revocable = new Set(all.filter((each) => each.revocable !== undefined).map(({ name }) => name));
  return all.some((each) => each.revocable === undefined && revocable.has(each.name));
}

function validateCommand(info: TaskInfo): string | null {
  if ((info.command === undefined) !== (info.executor === undefined)) return null;
  return "Task should have at least one (but not both) of CommandInfo or ExecutorInfo present";
}

function validateExecutor({ executor }: TaskInfo): string | null {
  if (executor === undefined) return null;
  if (executor.type === "DEFAULT") return "A task with the default executor is launched by LAUNCH_GROUP only";
  if (executor.command === undefined) return "The executor of the task has no command";
  if (isNegative(executor.shutdown_grace_period)) {
    return "ExecutorInfo's 'shutdown_grace_period' must be non-negative";
  }
  return validateId(executor.executor_id.value);
}
