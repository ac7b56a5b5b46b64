// A task's owner, health and termination. The services framework runs some health checks itself, so its store is read
// too.

import { instanceIdOf } from "../../frameworks/services/core/tasks/find-task.ts";
import type { TaskFailure } from "../../frameworks/services/model.ts";
import { workloadsOf } from "../../kernel/built-in/frameworks.ts";
import { jobIdOf } from "../../kernel/built-in/task-ids.ts";
import { killReason } from "../../kernel/declarations/kill-cause.ts";
import { declaredReadiness } from "../../state/declarations/readiness.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import {
  type DecodeStatus,
  describeTermination,
  type Termination,
  terminationOf,
} from "../cluster/termination.ts";
import { killView, type WhyReport } from "../cluster/why.ts";
import { type Inflate, readRecord } from "./store-records.ts";

export interface Decoders {
  readonly inflate: Inflate;
  readonly decodeStatus: DecodeStatus;
}

/** Returns the ID of the task's service, which starts with a slash, or of its job. */
export function ownerOf(state: ClusterState, framework: Framework, task: Task): string | null {
  const { workloads } = workloadsOf(framework.spec);
  const path = workloads && workloadOf(state, framework, task)?.path;
  if (path === undefined) return null;
  return workloads === "jobs" ? jobIdOf(path) : path;
}

export function outcomeOf(state: ClusterState, framework: Framework, task: Task, decoders: Decoders) {
  const owner = ownerOf(state, framework, task);
  const read = <Key extends string>(key: Key) =>
    owner?.startsWith("/") ? readRecord(state, "marathon", key, decoders.inflate) : undefined;
  if (task.state === "TASK_RUNNING") {
    const tasks = Object.values(read(`instance/${instanceIdOf(task.id)}`)?.tasks ?? {});
    const isFailing =
      owner === null
        ? declaredReadiness(state, framework, task) === "unready"
        : tasks.some(({ id, health }) => id === task.id && health?.isHealthy === false);
    return { isUnhealthy: isFailing || task.isUnhealthy === true, termination: null };
  }
  const failure = task.state === "TASK_KILLED" ? read(`failure/${owner}`) : undefined;
  const termination =
    failure?.taskId === task.id ? recordedTermination(failure) : terminationOf(task, decoders.decodeStatus);
  return { isUnhealthy: false, termination };
}

/** A service records TASK_KILLED only for a failed health check, and any exit is a failure. */
export function recordedTermination({ state, ...failure }: TaskFailure): Termination {
  return { ...describeTermination(state, { ...failure, healthy: state !== "TASK_KILLED" }), isFailure: true };
}

/** Before log format 13, only the service's last failure tells that the scheduler killed a task for its health. */
export function withRecordedKill(state: ClusterState, report: WhyReport, inflate: Inflate): WhyReport {
  const { task } = report;
  if (task?.state !== "TASK_KILLED" || task.kill !== undefined) return report;
  const failure = readRecord(state, "marathon", `failure/${task.workload?.path}`, inflate);
  // The scheduler records the failure before the kill, so a record with a cause is from a status of the agent.
  if (failure?.taskId !== task.id || failure.cause !== undefined) return report;
  return { ...report, task: { ...task, ...killView(killReason("health-check", failure.message)) } };
}
