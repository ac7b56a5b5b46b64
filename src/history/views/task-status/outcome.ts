// A task's owner, health and termination. The services framework runs some health checks itself, so its store is read
// too.

import { instanceIdOf } from "../../../frameworks/services/core/tasks/find-task.ts";
import type { Instance, TaskFailure } from "../../../frameworks/services/model.ts";
import { pathInId, workloadsOf } from "../../../kernel/legacy/frameworks.ts";
import type { ClusterState, Framework, Task } from "../../../state/model.ts";
import { type Inflate, readRecord } from "../store-records.ts";
import { type DecodeStatus, describeTermination, type Termination, terminationOf } from "./termination.ts";

export interface Decoders {
  readonly inflate: Inflate;
  readonly decodeStatus: DecodeStatus;
}

/** Returns the ID of the task's service, which starts with a slash, or of its job. */
export function ownerOf({ spec }: Framework, { id }: Task): string | null {
  const { workloads } = workloadsOf(spec.name);
  const path = workloads === undefined ? undefined : pathInId(workloads, id);
  if (path === undefined) return null;
  return workloads === "services" ? path : id.slice(0, id.lastIndexOf("_"));
}

export function outcomeOf(state: ClusterState, framework: Framework, task: Task, decoders: Decoders) {
  const owner = ownerOf(framework, task);
  const read = <Value>(key: string) =>
    owner?.startsWith("/") ? readRecord<Value>(state, "marathon", key, decoders.inflate) : undefined;
  if (task.state === "TASK_RUNNING") {
    const tasks = Object.values(read<Instance>(`instance/${instanceIdOf(task.id)}`)?.tasks ?? {});
    const isFailing = tasks.some(({ id, health }) => id === task.id && health?.isHealthy === false);
    return { isUnhealthy: isFailing || task.isUnhealthy === true, termination: null };
  }
  const failure = task.state === "TASK_KILLED" ? read<TaskFailure>(`failure/${owner}`) : undefined;
  const termination =
    failure?.taskId === task.id ? recordedTermination(failure) : terminationOf(task, decoders.decodeStatus);
  return { isUnhealthy: false, termination };
}

/** A service records TASK_KILLED only for a failed health check, and any exit is a failure. */
export function recordedTermination({ state, message }: TaskFailure): Termination {
  return { ...describeTermination(state, { message, healthy: state !== "TASK_KILLED" }), isFailure: true };
}
