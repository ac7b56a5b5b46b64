// The tasks of a service or a job, for its logs: those that the masters retain, and those that its framework has recorded.

import {
  type DecodeStatus,
  describeTermination,
  type Termination,
} from "../../explain/cluster/termination.ts";
import { type Decoders, outcomeOf, recordedTermination } from "../../explain/stores/outcome.ts";
import { instancesBySpec, readRecord, readRecords } from "../../explain/stores/store-records.ts";
import { parseTaskId, taskIdOf } from "../../frameworks/jobs/core/step.ts";
import { releaseIdOf } from "../../frameworks/services/core/releases/release-spec.ts";
import type { TaskFailure } from "../../frameworks/services/model.ts";
import { declaredName, hostRefOf } from "../../kernel/agents/name.ts";
import { pathOfJob } from "../../kernel/built-in/task-ids.ts";
import type { Workload } from "../../kernel/declarations/workload.ts";
import { asId } from "../../kernel/ids.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { parseTimestamp } from "../../kernel/timestamps.ts";
import { workloadOf } from "../../state/declarations/workloads.ts";
import { retainedTasks } from "../../state/lookups.ts";
import type { ClusterState, Framework, Task } from "../../state/model.ts";
import { WORKLOAD_TASKS_MAX } from "../limits.ts";
import { lifetimeOf } from "./services.ts";

export interface WorkloadTask {
  readonly id: string;
  readonly frameworkId: string;
  readonly agentId: string;
  readonly host: string | null;
  readonly agentName?: string | undefined;
  readonly state: string;
  /** The virtual path on the agent. */
  readonly sandbox: string;
  readonly endedAt: number | null;
  readonly termination: Termination | null;
  /** False if the masters no longer retain the task, so that it has no details view. */
  readonly isRetained: boolean;
}

/** A task as its framework recorded it. */
type TaskRecord = Pick<
  WorkloadTask,
  "id" | "agentId" | "host" | "agentName" | "state" | "endedAt" | "termination"
>;

interface RecordedWorkload extends Workload {
  readonly store: string;
  /** Whether the task belongs to a deleted workload with the same name. */
  readonly isFormer: (task: Task) => boolean;
  /** Set if the release step of a service's newest version has failed. */
  readonly failedRelease?: { readonly version: string; readonly reason: string; readonly taskId: string };
  /** Terminated tasks, which may be older than those that the masters retain. */
  readonly records: readonly TaskRecord[];
  /** The launches of the current instances after their first. Null for a job. */
  readonly restarts: number | null;
}

/** Narrows the list of a job's tasks. */
interface Selection {
  readonly run?: string | undefined;
  /** Within `run`. */
  readonly index?: string | undefined;
  /** With `true`, only failed tasks. */
  readonly failed?: string | undefined;
}

/** @param id a job ID, or a service ID, which starts with a slash @returns null for an unknown ID */
export function workloadTasks(
  state: ClusterState,
  id: string,
  decoders: Decoders,
  selection: Selection = {},
) {
  const workload = (id.startsWith("/") ? findService : findJob)(state, id, decoders);
  if (workload === null) return null;
  const { store, restarts } = workload;
  const records = workload.records.filter((each) => isSelected(each.id, selection));
  const frameworkId = readRecord(state, store, "framework", decoders.inflate) ?? "";
  const framework = state.frameworks.get(asId(frameworkId));
  const paths = [workload.path, releaseIdOf(workload.path)];
  const isOwn = (owner: Framework, task: Task) =>
    paths.includes(workloadOf(state, owner, task)?.path ?? "") &&
    !workload.isFormer(task) &&
    isSelected(task.id, selection);
  const retained =
    framework === undefined ? [] : retainedTasks(framework).filter((task) => isOwn(framework, task));
  const rows = (tasks: readonly Task[]) =>
    framework === undefined ? [] : tasks.map((task) => taskRow(state, framework, task, decoders));
  const active = retained.filter((task) => !isTerminal(task.state));
  const retainedIds = new Set<string>(retained.map((task) => task.id));
  const ended = [
    ...rows(retained.filter((task) => isTerminal(task.state))),
    ...records.filter((each) => !retainedIds.has(each.id)).map((each) => recordRow(frameworkId, each)),
  ].sort((a, b) => (b.endedAt ?? 0) - (a.endedAt ?? 0));
  const failedIds = new Set(records.flatMap((each) => (each.termination?.isFailure ? each.id : [])));
  const failed = ended.filter((task) => task.termination?.isFailure === true || failedIds.has(task.id));
  const lastFailure =
    (store === "jobs" ? failed[0] : ended.find((task) => task.id === records[0]?.id)) ?? null;
  const failedRelease = workload.failedRelease && {
    ...workload.failedRelease,
    task: ended.find((task) => task.id === workload.failedRelease?.taskId) ?? null,
  };
  const summary = { lastFailure, restarts, ...(failedRelease && { failedRelease }) };
  if (selection.failed === "true")
    return { total: failed.length, tasks: failed.slice(0, WORKLOAD_TASKS_MAX), ...summary };
  // Previous tasks get at least half of the places, and a job's failures precede its other ones.
  const shown = rows(active.slice(-Math.max(WORKLOAD_TASKS_MAX / 2, WORKLOAD_TASKS_MAX - ended.length)));
  const first = store === "jobs" ? failed.slice(0, WORKLOAD_TASKS_MAX / 2) : [];
  const previous = new Set([...first, ...ended.slice(0, WORKLOAD_TASKS_MAX)]);
  return {
    total: active.length + ended.length,
    tasks: [...shown, ...previous].slice(0, WORKLOAD_TASKS_MAX),
    ...summary,
  };
}

function isSelected(taskId: string, { run, index }: Selection): boolean {
  if (!run) return true;
  const task = parseTaskId(taskId);
  return task?.runId === run && (!index || `${task.index}` === index);
}

function findService(state: ClusterState, id: string, { inflate }: Decoders): RecordedWorkload | null {
  const store = "marathon";
  const { versions, since } = lifetimeOf(state, id, inflate);
  const { definition, lastDeployment, releaseTaskId: taskId = "" } = versions[0] ?? {};
  const failedRelease =
    lastDeployment?.outcome === "failed"
      ? { version: definition?.version ?? "", reason: lastDeployment.reason ?? "", taskId }
      : undefined;
  // A failed release step deletes a new service, and its user still needs the step's output.
  if (!failedRelease && readRecord(state, store, `wanted/${id}`, inflate) === undefined) return null;
  const sinceMs = since === undefined ? 0 : parseTimestamp(since);
  const failure = readRecord(state, store, `failure/${id}`, inflate);
  let restarts = 0;
  for (const { incarnation } of instancesBySpec(state, inflate).get(id) ?? [])
    restarts += Math.max(0, incarnation - 1);
  return {
    kind: "service",
    path: id,
    store,
    isFormer: ({ launchedAt }) => launchedAt < sinceMs,
    ...(failedRelease && { failedRelease }),
    restarts,
    records: failure === undefined ? [] : [failureRecord(failure)],
  };
}

function failureRecord(failure: TaskFailure): TaskRecord {
  const { taskId: id, state, at: endedAt } = failure;
  return { id, ...hostRefOf(failure), state, endedAt, termination: recordedTermination(failure) };
}

function findJob(state: ClusterState, id: string, { inflate }: Decoders): RecordedWorkload | null {
  const store = "jobs";
  const runs = new Map(readRecords(state, store, "run/", inflate));
  // The records of jobs and submissions are subject to the read filter, so this check also guards their tasks.
  const isSubmitted = runs.values().some(({ jobId, isSubmission }) => isSubmission && jobId === id);
  if (!isSubmitted && readRecord(state, store, `job/${id}`, inflate) === undefined) return null;
  const records: TaskRecord[] = [];
  for (const [key, task] of readRecords(state, store, "task/", inflate)) {
    const run = runs.get(key.slice(0, key.indexOf("/")));
    if (run?.jobId !== id || task.phase === "live") continue;
    const { endedAt = task.launchedAt } = task;
    // A task that a user has killed also fails its run.
    const termination = {
      ...describeTermination(task.state, task),
      ...(task.phase === "failed" && { isFailure: true }),
    };
    records.push({ id: taskIdOf(run, task), ...hostRefOf(task), state: task.state, endedAt, termination });
  }
  // The deletion of a job deletes its runs.
  const isFormer = (task: Task) => !runs.has(parseTaskId(task.id)?.runId ?? "");
  return { kind: "job", path: pathOfJob(id), store, isFormer, restarts: null, records };
}

function taskRow(state: ClusterState, framework: Framework, task: Task, decoders: Decoders): WorkloadTask {
  const spec = state.agents.get(task.agentId)?.spec;
  return {
    id: task.id,
    frameworkId: framework.id,
    agentId: task.agentId,
    host: spec?.hostname ?? null,
    agentName: declaredName(spec),
    state: task.state,
    sandbox: sandboxPath(framework.id, task.executorId ?? task.id, runOf(task, decoders.decodeStatus)),
    endedAt: isTerminal(task.state) ? (task.statuses.at(-1)?.at ?? task.launchedAt) : null,
    termination: outcomeOf(state, framework, task, decoders).termination,
    isRetained: true,
  };
}

function recordRow(frameworkId: string, record: TaskRecord): WorkloadTask {
  return {
    ...record,
    frameworkId,
    sandbox: sandboxPath(frameworkId, record.id, "latest"),
    isRetained: false,
  };
}

function sandboxPath(frameworkId: string, executorId: string, run: string): string {
  return `/frameworks/${frameworkId}/executors/${executorId}/runs/${run}`;
}

/** The task of a pod runs in a nested container. Any other task is the only run of its executor. */
function runOf({ executorId, statuses }: Task, decode: DecodeStatus): string {
  const containers = executorId === null ? [] : statuses.map((each) => decode(each).container_status);
  const id = containers.findLast((each) => each?.container_id !== undefined)?.container_id;
  return id?.parent === undefined ? "latest" : `${id.parent.value}/containers/${id.value}`;
}
