// Names tasks and their workloads as users know them: by service, job, Docker project, Kubernetes cluster or Spark application.

import { namespaceNameOf } from "../../../access/namespaces.ts";
import { findContainer, projectOf } from "../../../explain/stores/container-records.ts";
import { ownerOf } from "../../../explain/stores/outcome.ts";
import type { Inflate } from "../../../explain/stores/store-records.ts";
import {
  isBuiltIn,
  isDocker,
  isKubernetes,
  kubernetesClusterOf,
  workloadsOf,
} from "../../../kernel/built-in/frameworks.ts";
import { jobName } from "../../../kernel/built-in/task-ids.ts";
import { shortId } from "../../../kernel/images/short-names.ts";
import { workloadOf } from "../../../state/declarations/workloads.ts";
import type { ClusterState, Framework, Task } from "../../../state/model.ts";

export interface Workload {
  readonly kind: "service" | "job" | "project" | "container" | "kubernetes" | "spark" | "framework";
  /** Identifies it in the view of its kind. */
  readonly id: string;
  readonly name: string;
}

/** A task with what is needed to name it. */
export interface TaskContext {
  readonly state: ClusterState;
  readonly framework: Framework;
  readonly task: Task;
  readonly inflate: Inflate;
}

export function* allTasks(state: ClusterState, inflate: Inflate): Generator<TaskContext> {
  for (const framework of [...state.frameworks.values(), ...state.completedFrameworks.values()]) {
    for (const task of framework.tasks.values()) yield { state, framework, task, inflate };
    for (const task of framework.unreachableTasks.values()) yield { state, framework, task, inflate };
    for (const task of framework.completedTasks) yield { state, framework, task, inflate };
  }
}

/** A Docker container's task has a generated id, and only the store has the container's current name. */
export function taskTitle(context: TaskContext): string {
  const { framework, task } = context;
  return isContainerTask(context)
    ? (containerOf(context)?.name ?? shortId(task.id))
    : launchTitle(framework, task);
}

/** Pods and Spark executors have generated ids too. A pod's task has its name, as in `default/web-0`. */
export function launchTitle({ spec }: Framework, task: Task): string {
  // The TaskInfo of a custom executor's task is stored as an object.
  if (typeof task.wire !== "string" && isKubernetes(spec)) return String(task.wire.name);
  return isSparkExecutor(task) ? `${spec.name} executor ${task.id}` : task.id;
}

export function taskLink(context: TaskContext) {
  return { frameworkId: context.framework.id, id: context.task.id, title: taskTitle(context) };
}

export function workloadOfTask(context: TaskContext): Workload {
  const { state, framework, task } = context;
  const owner = ownerOf(state, framework, task);
  if (owner !== null) return serviceOrJob(owner);
  const container = isContainerTask(context) ? containerOf(context) : undefined;
  if (container !== undefined) return projectOf(container) ?? named("container", container.name);
  const declared = isBuiltIn(framework.spec) ? undefined : workloadOf(state, framework, task);
  // It has no view of its own, so it leads to its framework.
  if (declared !== undefined) return { ...frameworkWorkload(framework), name: declared.path.slice(1) };
  return isSparkExecutor(task)
    ? { ...frameworkWorkload(framework), kind: "spark" }
    : frameworkWorkload(framework);
}

/** @param name of the demand, which each built-in framework names after its workload */
export function workloadOfDemand(framework: Framework, name: string): Workload {
  const { workloads } = workloadsOf(framework.spec);
  if (name === "") return frameworkWorkload(framework);
  if (workloads !== undefined) return serviceOrJob(name);
  if (isDocker(framework.spec)) return named("container", name);
  return { ...frameworkWorkload(framework), name };
}

export function frameworkWorkload({ id, spec }: Framework): Workload {
  return isKubernetes(spec)
    ? named("kubernetes", kubernetesClusterOf(spec))
    : { kind: "framework", id, name: spec.name };
}

/** @param name a role, or the name of a volume or network */
export function namespaceOf({ namespaces }: ClusterState, name = ""): string | null {
  return namespaces.get(namespaceNameOf(name))?.name ?? null;
}

/** Spark numbers its executors. An encoded TaskInfo contains the command as it is. */
export function isSparkExecutor({ id, wire }: Task): boolean {
  return typeof wire === "string" && /^\d+$/.test(id) && wire.includes("org.apache.spark.executor.");
}

function serviceOrJob(id: string): Workload {
  return id.startsWith("/")
    ? { kind: "service", id, name: id.slice(1) }
    : { kind: "job", id, name: jobName(id) };
}

function named(kind: Workload["kind"], name: string): Workload {
  return { kind, id: name, name };
}

function isContainerTask({ framework, task }: TaskContext): boolean {
  return isDocker(framework.spec) && /^[0-9a-f]{64}\.\d+$/.test(task.id);
}

function containerOf({ state, task, inflate }: TaskContext) {
  return findContainer(state, task.id.slice(0, task.id.indexOf(".")), inflate);
}
