// Tracks pods and their tasks. A node's executor ends a task when its pod ends, and deletes a pod that has no task.

import type { TaskStatus } from "../../../contract/types.ts";
import type { Pod } from "../client/types.ts";
import { REPEAT_MS } from "./limits.ts";
import { executorsOf, hasEnded, isUnbound, isUnschedulable, requestOffers } from "./lookups.ts";
import type { PodTask, State, Step } from "./model.ts";
import { sizeOf } from "./pod-size.ts";
import { expectSuccessor } from "./waiting/restarts.ts";
import { newTrial } from "./waiting/trials.ts";

const LIVE_STATES: readonly TaskStatus["state"][] = [
  "TASK_STAGING",
  "TASK_STARTING",
  "TASK_RUNNING",
  "TASK_KILLING",
  "TASK_UNREACHABLE",
];

export function isTerminal({ state }: TaskStatus): boolean {
  return !LIVE_STATES.includes(state);
}

export function onPod({ state, ports, now }: Step, pod: Pod): void {
  const { uid } = pod.metadata;
  state.pods.set(uid, pod);
  if (!awaitsBinding(pod)) {
    state.pending.delete(uid);
    return;
  }
  const known = state.pending.get(uid);
  if (isUnschedulable(pod) && (known === undefined || !isUnschedulable(known.pod))) requestOffers(state);
  if (known !== undefined) known.pod = pod;
  else {
    const retry = { retries: 0, retryAt: now, retriedAt: Number.NEGATIVE_INFINITY };
    const claims = ports.claimsOf(pod);
    state.pending.set(uid, {
      pod,
      size: sizeOf(pod.spec),
      since: now,
      claims,
      trial: newTrial(pod, claims, now),
      ...retry,
    });
  }
}

export function onPodDeleted(step: Step, pod: Pod): void {
  const [{ state }, { uid }] = [step, pod.metadata];
  expectSuccessor(step, pod);
  state.pods.delete(uid);
  state.pending.delete(uid);
  state.requestedAt.delete(uid);
}

export function addPodTask({ state, now }: Step, ids: Pick<PodTask, "id" | "uid" | "agentId">): PodTask {
  const task = { ...ids, isConfirmed: false, isRunning: false, repeatAt: now + REPEAT_MS };
  state.podTasks.set(task.id, task);
  state.reconciler.expect({ taskId: task.id, agentId: task.agentId }, now);
  state.latestTasks.set(task.uid, task);
  return task;
}

export function forgetPodTask(state: State, task: PodTask, message: string): void {
  task.endMessage = message;
  state.podTasks.delete(task.id);
  state.reconciler.confirm(task.id);
  if (state.latestTasks.get(task.uid) === task) state.latestTasks.delete(task.uid);
}

export function onPodTaskStatus(step: Step, uid: string, status: TaskStatus): void {
  const { state } = step;
  const known = state.podTasks.get(status.task_id.value);
  if (isTerminal(status)) {
    if (known !== undefined) forgetPodTask(state, known, status.message ?? status.state);
    return;
  }
  const task = known ?? adopt(step, uid, status);
  if (task === undefined) return;
  task.isConfirmed = true;
  task.isRunning ||= status.state === "TASK_RUNNING";
}

/** Ends a task whose executor the framework has given up, or never stored. */
export function endUnknownTask({ calls }: Step, { task_id, agent_id, executor_id, state }: TaskStatus): void {
  if (state === "TASK_UNREACHABLE" || agent_id === undefined) return;
  const agentId = agent_id.value;
  if (executor_id === undefined)
    calls.push({
      kind: "kill",
      taskId: task_id.value,
      agentId,
      graceSeconds: 0,
      reason: { cause: "superseded" },
    });
  else calls.push({ kind: "shutdown", executorId: executor_id.value, agentId });
}

/** Kills tasks that have outlived their pod. */
export function supervisePodTasks({ state, now, calls }: Step): void {
  for (const task of state.podTasks.values()) {
    const pod = state.pods.get(task.uid);
    if (state.listed.has("pods") && (pod === undefined || hasEnded(pod))) task.orphanedSince ??= now;
    else delete task.orphanedSince;
    if (now < task.repeatAt) continue;
    task.repeatAt = now + REPEAT_MS;
    if (task.isConfirmed && now >= (task.orphanedSince ?? now) + REPEAT_MS)
      calls.push({ kind: "kill", taskId: task.id, agentId: task.agentId, reason: { cause: "pod-deleted" } });
  }
}

/** The task was launched in an earlier term. */
function adopt(step: Step, uid: string, status: TaskStatus): PodTask | undefined {
  const node = executorsOf(step.state, "node").find(
    ({ record }) =>
      record.agentId === status.agent_id?.value && record.id === (status.executor_id?.value ?? record.id),
  );
  if (node !== undefined)
    return addPodTask(step, { id: status.task_id.value, uid, agentId: node.record.agentId });
  endUnknownTask(step, status);
  return undefined;
}

function awaitsBinding(pod: Pod): boolean {
  const { schedulerName = "default-scheduler", schedulingGates = [] } = pod.spec;
  return isUnbound(pod) && schedulerName === "default-scheduler" && schedulingGates.length === 0;
}
