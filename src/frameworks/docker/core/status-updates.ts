// Applies the status updates of tasks to their containers, and kills tasks that belong to none.

import type { TaskStatus } from "../../../contract/types.ts";
import { endCodeOf } from "../../../kernel/declarations/end-code.ts";
import { isAtNamespaceLimit, taskEndOf } from "../../../kernel/declarations/launch-failure.ts";
import { isTerminal } from "../../../kernel/task-states.ts";
import { neverLaunched } from "../../shared/tasks/lost-launch.ts";
import { isOneOff, type Run } from "../model.ts";
import { launchFailureOf } from "./launch-failures.ts";
import { GPU_RETRY_MS, LOST_LAUNCHES_MAX, NAMESPACE_LIMIT_RETRY_MS } from "./limits.ts";
import { handleProbe, isProbe } from "./lost-agents.ts";
import type { Task, Tracked } from "./model.ts";
import { homeName } from "./model.ts";
import { STOPPED_WHILE_STARTING, unreachableRefusal } from "./operations.ts";
import { restartGroupOf, restartOnKill } from "./restarts.ts";
import { call, changed, containerIdOf, type Step, save, saveLeftover, schedule } from "./step.ts";
import {
  abandonGoal,
  type Exit,
  failGoal,
  KILLED_EXIT_CODE,
  markExited,
  markRunning,
  skipping,
} from "./transitions.ts";

/** Docker's exit code for a container that was running when its machine went down. */
const UNKNOWN_EXIT_CODE = 255;

export function handleStatusUpdate(step: Step, status: TaskStatus): void {
  const taskId = status.task_id.value;
  step.state.reconciler.confirm(taskId);
  if (isProbe(taskId)) {
    handleProbe(step, status);
    return;
  }
  const container = step.state.containers.get(containerIdOf(taskId));
  if (container?.task?.id !== taskId) {
    handleStrayTask(step, status);
    return;
  }
  const { task } = container;
  if (hasEnded(status)) handleEnd(step, container, task, status);
  else if (status.state === "TASK_UNREACHABLE") markUnreachable(step, container, task);
  else if (status.state === "TASK_RUNNING" && task.phase === "launching")
    markRunning(step, container, task, runsWith(container, status));
  else if (task.isUnreachable) markReachable(step, container, task);
  else schedule(step, container, false);
}

function hasEnded({ state }: TaskStatus): boolean {
  return isTerminal(state) || state === "TASK_UNKNOWN";
}

function handleStrayTask(step: Step, status: TaskStatus): void {
  const taskId = status.task_id.value;
  const leftover = step.state.leftovers.get(containerIdOf(taskId));
  if (hasEnded(status)) {
    if (leftover?.taskId === taskId) saveLeftover(step, changed(leftover, { taskId: undefined }));
  } else if (status.state !== "TASK_UNREACHABLE") {
    const agent = status.agent_id === undefined ? {} : { agentId: status.agent_id.value };
    const cause = leftover?.taskId === taskId ? "deleted" : "superseded";
    call(step, { kind: "kill", taskId, ...agent, graceSeconds: 0, reason: { cause } });
  }
}

/** The container may still be running, so it keeps its status and is not started elsewhere. */
function markUnreachable(step: Step, container: Tracked, task: Task): void {
  if (task.isUnreachable) return;
  const refusal = unreachableRefusal(container);
  const wouldRestart = restartGroupOf(container) !== undefined && !task.isStoppedByUser;
  const skip = wouldRestart && skipping(step, container, "data-unreachable", homeName(container.home));
  save(step, container, { task: { ...task, isUnreachable: true }, error: refusal.message, ...skip });
  step.outcomes.push([container.id, { kind: "unreachable", ...refusal }]);
}

function markReachable(step: Step, container: Tracked, task: Task): void {
  sendKillIfDue(
    step,
    save(step, container, { task: changed(task, { isUnreachable: undefined }), error: "" }),
  );
}

export function sendKillIfDue(step: Step, container: Tracked): void {
  const { task, home } = container;
  if (task?.stop === undefined || home === undefined || task.stop.killAt > step.nowMs) return;
  call(step, {
    kind: "kill",
    reason: { cause: "user" },
    taskId: task.id,
    agentId: home.agentId,
    graceSeconds: task.stop.graceSeconds,
    ...restartOnKill(step, container),
  });
}

function runsWith({ runs }: Tracked, { task_id, container_status: reported }: TaskStatus): readonly Run[] {
  const details = {
    containerId: reported?.container_id?.value,
    ipAddress: reported?.network_infos?.[0]?.ip_addresses?.[0]?.ip_address,
    pid: reported?.executor_pid,
  };
  return runs.map((run) => (run.taskId === task_id.value ? changed(run, details) : run));
}

function handleEnd(step: Step, container: Tracked, task: Task, status: TaskStatus): void {
  const exit = reportedExit(status);
  const cause = endCodeOf(status);
  const isMoved = taskEndOf(status).cause === "volume-moved";
  const isInterrupted = isMoved || (status.reason === "REASON_AGENT_DRAINING" && outlastsDrain(container));
  if (task.phase === "running")
    markExited(step, container, task, {
      ...(exit ?? unobservedExit(container, status)),
      isInterrupted,
      cause,
    });
  else if (isMoved) handleFailedLaunch(step, container, task, { ...status, state: "TASK_DROPPED" });
  else if (task.phase === "launching" && exit !== undefined)
    markExited(step, markRunning(step, container, task, runsWith(container, status)), task, {
      ...exit,
      isInterrupted,
      cause,
    });
  else if (task.phase === "layer-only" && status.state === "TASK_FINISHED") markLayerCreated(step, container);
  else handleFailedLaunch(step, container, task, status);
}

/** Whether a drained container starts again when its agent is reactivated, as the drain's plan says. */
function outlastsDrain(container: Tracked): boolean {
  return !isOneOff(container) || container.definition.mounts.some(({ Name }) => Name !== undefined);
}

/** Undefined unless the agent saw the command exit. */
function reportedExit(status: TaskStatus): Exit | undefined {
  const { state, reason, message = "" } = status;
  if (reason === "REASON_CONTAINER_LAUNCH_FAILED") return undefined;
  // Only a kill at the container's own limit has a limitation, and Docker reports no error for that.
  if (reason === "REASON_CONTAINER_LIMITATION_MEMORY")
    return { exitCode: KILLED_EXIT_CODE, isOomKilled: true, error: status.limitation ? "" : message };
  if (reason === "REASON_CONTAINER_LIMITATION_DISK") return { exitCode: KILLED_EXIT_CODE, error: message };
  const { cause, exitCode } = taskEndOf(status);
  if (exitCode === undefined) return state === "TASK_FINISHED" ? { exitCode: 0 } : undefined;
  if (reason === "REASON_AGENT_DRAINING") return { exitCode, error: "the container's agent was drained" };
  if (reason === "REASON_MAX_COMPLETION_TIME_REACHED")
    return { exitCode, error: "the container exceeded its time limit" };
  if (cause === "volume-moved") return { exitCode, error: "the container's volume is moving" };
  return reason === "REASON_CONTAINER_PREEMPTED" ? { exitCode, error: message } : { exitCode };
}

function unobservedExit({ home }: Tracked, { state, reason, message = state }: TaskStatus): Exit {
  if (state === "TASK_KILLED") return { exitCode: KILLED_EXIT_CODE };
  const isRemoved =
    ["TASK_GONE_BY_OPERATOR", "TASK_UNKNOWN"].includes(state) || reason === "REASON_AGENT_REMOVED";
  const error = isRemoved ? `the container's agent ${homeName(home)} was removed from the cluster` : message;
  return { exitCode: UNKNOWN_EXIT_CODE, error };
}

function markLayerCreated(step: Step, container: Tracked): void {
  const { id, goal, home } = container;
  save(step, container, {
    task: undefined,
    layerAgentId: home?.agentId,
    goal: goal === "layer" ? undefined : goal,
  });
  step.outcomes.push([id, { kind: "layer-created" }]);
  if (container.formerHome !== undefined) step.effects.push({ kind: "moved-layer", id });
}

function handleFailedLaunch(step: Step, before: Tracked, task: Task, status: TaskStatus): void {
  const { id } = before;
  const isLost = !task.isUnreachable && neverLaunched(status);
  const container = changed(before, {
    task: undefined,
    runs: before.runs.filter(({ taskId }) => taskId !== task.id),
    home: task.isFirst && (isLost || status.state === "TASK_ERROR") ? undefined : before.home,
  });
  const cause = endCodeOf(status);
  const lostLaunches = (step.state.lostLaunches.get(id) ?? 0) + 1;
  if (task.stop !== undefined) {
    save(step, container, abandonGoal(container));
    step.outcomes.push([id, { kind: "failed", ...STOPPED_WHILE_STARTING }]);
  } else if (cause === "gpu-unavailable" && container.goal === "start") {
    save(step, container, {
      error: `waiting: ${status.message}`,
      cause,
      restartAt: step.nowMs + GPU_RETRY_MS,
    });
  } else if (isLost && lostLaunches < LOST_LAUNCHES_MAX) {
    step.state.lostLaunches.set(id, lostLaunches);
    save(step, container, {});
  } else if (isAtNamespaceLimit(status) && container.goal === "start") {
    const restartAt = step.nowMs + NAMESPACE_LIMIT_RETRY_MS;
    save(step, container, {
      error: `waiting: ${status.message}`,
      cause,
      restartAt,
      ...skipping(step, container, "namespace-limit"),
    });
  } else failGoal(step, container, { ...launchFailureOf(container, status), cause });
}
