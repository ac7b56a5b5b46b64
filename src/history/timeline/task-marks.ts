// The marks of tasks that fail, are lost or are preempted.

import { inRole } from "../../access/workloads.ts";
import { describeCause } from "../../explain/causes/texts.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { isKilledByDrain, isRevoked } from "../../state/declarations/kills.ts";
import { oomKillsIn, oomKillsOf } from "../../state/declarations/oom-kills.ts";
import type { EventFor } from "../../state/event-kinds/readers.ts";
import type { EventOf, TaskRef } from "../../state/events.ts";
import { nameOfAgent } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { preemptionMessage } from "../../state/scheduling/grants/status.ts";
import { frameworkAclObject } from "../../state/visibility/acl-objects.ts";
import type { NamedWork } from "../../state/visibility/unfiltered.ts";
import type { MarkContent } from "./model.ts";
import { atPath, type Owned, ownedFramework, ownedJob, ownerOfTask } from "./subjects.ts";

export function taskMark(event: EventFor<"timeline", "task">, state: ClusterState): MarkContent | null {
  switch (event.kind) {
    case "TaskStatusUpdated":
      if (event.status.state === "TASK_RUNNING") return oomMark(event, state);
      return isFailure(event.status.state) ? failureMark(event, state) : drainMark(event, state);
    case "TaskUnreachable":
      return lossMark(event, state);
    case "TaskKillRequested":
      return victimMark(event, state);
    case "PreemptionStarted":
      return preemptorMark(event, state);
    case "PreemptionBackedOff":
      return backoffMark(event, state);
  }
}

function isFailure(state: string): boolean {
  return isTerminal(state) && state !== "TASK_FINISHED" && state !== "TASK_KILLED";
}

function findTask(state: ClusterState, { frameworkId, taskId }: TaskRef) {
  const framework = state.frameworks.get(frameworkId);
  const task = framework?.tasks.get(taskId);
  if (framework === undefined || task === undefined) return undefined;
  const host = nameOfAgent(state, task.agentId);
  const names = [task.id, task.role, task.agentId, host];
  return { task, host, content: { ...ownerOfTask(state, framework, task), names } };
}

function failureMark(event: EventOf<"TaskStatusUpdated">, state: ClusterState): MarkContent | null {
  const found = findTask(state, event);
  // An agent repeats an update until it is acknowledged.
  if (found === undefined || found.task.unacknowledged?.state === event.status.state) return null;
  const { host, content } = found;
  const isFailed = event.status.state === "TASK_FAILED" || event.status.state === "TASK_ERROR";
  const { type } = content.subject;
  if (isRevoked(event.status)) {
    const action = type === "task" ? "evicted" : "task evicted";
    return {
      ...content,
      kind: "preemption",
      severity: "warning",
      action,
      host,
      detail: `from revocable resources on ${host}`,
    };
  }
  // Their schedulers record the failure with its cause.
  if (isFailed && (type === "service" || type === "container")) return null;
  const outcome = isFailed ? "failed" : "lost";
  const action = type === "task" ? outcome : `task ${outcome}`;
  const failed = isFailed && type === "job" ? { taskId: event.taskId } : undefined;
  return { ...content, kind: "failure", severity: "critical", action, host, failed, detail: `on ${host}` };
}

/** Every later update of the task repeats the count. */
function oomMark(event: EventOf<"TaskStatusUpdated">, state: ClusterState): MarkContent | null {
  const count = oomKillsIn(event.status);
  const found = count === 0 ? undefined : findTask(state, event);
  if (found === undefined || count <= oomKillsOf(found.task)) return null;
  const { task, host, content } = found;
  const { label, text } = describeCause({ kind: "oom-kill", taskId: task.id, host, count });
  return { ...content, kind: "failure", severity: "warning", action: `ran ${label}`, host, detail: text };
}

/** An instance that its framework stops after a move gets no mark. */
function drainMark(event: EventOf<"TaskStatusUpdated">, state: ClusterState): MarkContent | null {
  const found = isKilledByDrain(event.status) ? findTask(state, event) : undefined;
  if (found === undefined) return null;
  const { task, host, content } = found;
  if (
    content.subject.type !== "service" ||
    task.kill !== null ||
    task.unacknowledged?.state === "TASK_KILLED"
  )
    return null;
  return {
    ...content,
    kind: "failure",
    severity: "warning",
    action: "task stopped by a drain",
    host,
    detail: `on ${host}`,
  };
}

function lossMark(event: EventOf<"TaskUnreachable">, state: ClusterState): MarkContent | null {
  const found = findTask(state, event);
  if (found === undefined) return null;
  return {
    ...found.content,
    kind: "failure",
    severity: "warning",
    action: `${found.content.subject.type === "task" ? "" : "task "}unreachable on ${found.host}`,
    outage: { agentId: event.agentId, effect: "lost" },
  };
}

/** A victim is marked when it is killed, because a preemption can be withdrawn during its notice period. */
function victimMark(event: EventOf<"TaskKillRequested">, state: ClusterState): MarkContent | null {
  const task: Task | undefined = state.frameworks.get(event.frameworkId)?.tasks.get(event.taskId);
  const preempted = task?.kill === null ? task.preempted : undefined;
  const found = preempted && findTask(state, event);
  if (preempted === undefined || found === undefined) return null;
  const detail = (isHidden: boolean): string =>
    preemptionMessage({ ...preempted, isHidden }).replace("Preempted", `on ${found.host}`);
  const access = ownerOfWork(state, preempted)?.access;
  return {
    ...found.content,
    kind: "preemption",
    severity: "warning",
    action: found.content.subject.type === "task" ? "preempted" : "task preempted",
    detail: detail(true),
    host: found.host,
    ...(access === undefined ? {} : { restricted: { detail: detail(false), access } }),
  };
}

function preemptorMark(
  { preemption }: EventOf<"PreemptionStarted">,
  state: ClusterState,
): MarkContent | null {
  const owner = ownerOfWork(state, preemption);
  const count = preemption.victims.reduce((sum, { taskIds }) => sum + taskIds.length, 0);
  if (owner === undefined || count === 0) return null;
  const detail = `${formatCount(count, "task")} on ${nameOfAgent(state, preemption.agentId)}`;
  const names = [preemption.role];
  return { ...owner, kind: "preemption", severity: "neutral", action: "started a preemption", detail, names };
}

function backoffMark({ backoff }: EventOf<"PreemptionBackedOff">, state: ClusterState): MarkContent | null {
  const owner = ownerOfWork(state, { ...backoff, name: backoff.name ?? "" });
  const action = "preempts no further tasks for a while, because its launch failed";
  return owner === undefined ? null : { ...owner, kind: "skip", severity: "warning", action };
}

/** The services and jobs name their demand after the service's path or the job's id. */
function ownerOfWork(state: ClusterState, { frameworkId, role, name }: NamedWork): Owned | undefined {
  const framework = state.frameworks.get(frameworkId);
  if (framework === undefined) return undefined;
  const object = inRole(frameworkAclObject(framework), role);
  if (object.workloads !== undefined)
    return object.workloads === "jobs" ? ownedJob(name) : atPath("service", name);
  return { subject: ownedFramework(framework).subject, access: { permission: "view_tasks", object } };
}
