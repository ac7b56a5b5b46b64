// Invariant 5: tasks survive restarts of the agent process and of all masters. A container stops only by exiting, by a
// requested kill, or with its machine. Its terminal state reaches the framework, is accurate, and never changes.
import type { TaskState, TaskStatus } from "../../src/contract/types.ts";
import { isTerminal } from "../../src/state/statuses.ts";
import type { SimContainer } from "../../src/testkit/virtual/sim-runtime.ts";
import { type Check, createCheck } from "./check.ts";
import { summarizeTask } from "./nothing-twice.ts";
import { describeStatus, hexOf, mayBeKilled, type TaskLedger, type TaskRecord } from "./task-ledger.ts";

const check: Check = createCheck("tasks-outlive");

export function checkSignal(ledger: TaskLedger, container: SimContainer): void {
  const { frameworkId, taskId, machine } = container;
  const isRequested =
    mayBeKilled(ledger.of(frameworkId, taskId)) ||
    ledger.isRemoved(frameworkId) ||
    ledger.tornDown.has(frameworkId);
  check(isRequested, "a container was killed without a kill request", () => ({
    frameworkId,
    taskId,
    machine,
  }));
}

/** The agent may remove only containers that have exited. */
export function checkRemoval(container: SimContainer): void {
  const { frameworkId, taskId, machine, waitStatus } = container;
  check(waitStatus !== null, "a running container is removed", () => ({ frameworkId, taskId, machine }));
}

/**
 * Checks an update that a framework received. @param isPartitionAware without PARTITION_AWARE, TASK_LOST is ambiguous
 */
export function checkStatus(
  ledger: TaskLedger,
  frameworkId: string,
  status: TaskStatus,
  isPartitionAware: boolean,
): void {
  const task = ledger.of(frameworkId, status.task_id.value);
  const uuid = hexOf(status.uuid);
  const details = () => ({ frameworkId, ended: task.ended, received: describeStatus(status) });
  if (uuid !== null) {
    check(task.updates.has(uuid), "a framework received an uncommitted update", details);
    task.received.add(uuid);
  }
  if (task.launchedAt === null && status.reason === "REASON_RECONCILIATION") return;
  if (isDuplicateAcceptError(status, task) || isPreview(status, task)) return;
  if (isForgotten(status)) {
    if (task.endedByMaster) task.ended ??= { state: status.state, uuid };
    const known = task.ended !== null || ledger.isRemoved(frameworkId);
    check(known, "the cluster forgot a task before its framework received the terminal state", details);
    return;
  }
  if (task.ended !== null) {
    check(isTerminal(status.state), "a terminal task became non-terminal", details);
    const same = task.ended.uuid === uuid || uuid === null || task.ended.uuid === null;
    check(same && task.ended.state === status.state, "a task has two different terminal updates", details);
    return;
  }
  const mayComeBack = !isPartitionAware && isUnreachable(status);
  if (isTerminal(status.state) && !mayComeBack) task.ended = { state: status.state, uuid };
}

/**
 * For a task that was unreachable, the master reports the agent's latest state immediately, at reregistration and on
 * reconciliation. The agent's own updates follow, starting with the first unacknowledged one.
 */
function isPreview({ uuid, reason, state }: TaskStatus, task: TaskRecord): boolean {
  if (uuid !== undefined || FORGOTTEN.has(state)) return false;
  if (reason === "REASON_AGENT_REREGISTERED") return true;
  return reason === "REASON_RECONCILIATION" && isTerminal(state) && !isEndLogged(task);
}

function isEndLogged({ endedByMaster, updates }: TaskRecord): boolean {
  return endedByMaster || [...updates.values()].some((state) => isTerminal(state as TaskState));
}

/** The status that a framework without PARTITION_AWARE gets for a task on an unreachable agent. */
function isUnreachable({ state, unreachable_time }: TaskStatus): boolean {
  return state === "TASK_LOST" && unreachable_time !== undefined;
}

/** The error for a duplicate ACCEPT says nothing about the task itself. */
function isDuplicateAcceptError(status: TaskStatus, task: TaskRecord): boolean {
  const { reason } = status;
  return task.repeated && reason !== undefined && DUPLICATE_ACCEPT_REASONS.has(reason);
}

const DUPLICATE_ACCEPT_REASONS: ReadonlySet<string> = new Set([
  "REASON_INVALID_OFFERS",
  "REASON_TASK_INVALID",
  "REASON_TASK_GROUP_INVALID",
]);

/** Reconciliation does not know a task whose terminal update was acknowledged, or that never existed. */
function isForgotten(status: TaskStatus): boolean {
  if (status.unreachable_time !== undefined) return false;
  return status.reason === "REASON_RECONCILIATION" && FORGOTTEN.has(status.state);
}

const FORGOTTEN: ReadonlySet<string> = new Set(["TASK_UNKNOWN", "TASK_GONE", "TASK_LOST"]);

/** Final check: every update was delivered, and each reported terminal state matches the container's outcome. */
export function checkOutcomes(ledger: TaskLedger): void {
  for (const task of ledger.tasks.values()) {
    if (task.launchedAt === null || ledger.isRemoved(task.frameworkId) || task.ended === null) continue;
    const summary = () => summarizeTask(task);
    if (task.ended.uuid !== null) {
      const missing = [...task.updates.keys()].filter((uuid) => !task.received.has(uuid));
      check(missing.length === 0, "an update was never delivered", summary);
    }
    check(isAccurate(task), "the reported terminal state does not match the container's outcome", summary);
  }
}

function isAccurate(task: TaskRecord): boolean {
  const { containers, ended, lostPower } = task;
  const [container] = containers;
  if (container === undefined) return ended?.state !== "TASK_FINISHED";
  if (lostPower) return ended?.state !== "TASK_FINISHED" || container.waitStatus === 0;
  if (container.waitStatus === null) return false;
  if (container.signalled) return mayBeKilled(task) && ended?.state === "TASK_KILLED";
  if (mayBeKilled(task) && ended?.state === "TASK_KILLED") return true;
  return ended?.state === (container.waitStatus === 0 ? "TASK_FINISHED" : "TASK_FAILED");
}
