// Handles executor calls: subscriptions, status updates and messages. The checks and their order match Mesos. The HTTP
// server has already validated the call's structure.

import type { ExecutorCall, TaskStatus } from "../../contract/types.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import { type ContainerRecord, isTerminal, type TaskRecord } from "../checkpoints/records.ts";
import { outOfDisk } from "../container-kinds/terminal-statuses.ts";
import { EXECUTOR_HEARTBEAT_MS, UPDATE_UUIDS_RETAINED } from "../limits.ts";
import {
  type Core,
  dropStream,
  emitEffect,
  findExecutor,
  findTask,
  saveContainer,
  saveTask,
  sendToExecutor,
  tasksIn,
} from "./core.ts";
import { dropTask } from "./drop-task.ts";
import type { CallReply } from "./effects.ts";
import { SUBSCRIBE_MISSING } from "./executor-call-validation.ts";
import { deliverTask } from "./launching.ts";
import { enqueueStatus } from "./status-streams.ts";
import { executorStatus, toHex } from "./statuses.ts";
import { killEvent, signalTermination } from "./termination.ts";

const accepted: CallReply = { status: 202, text: "" };

/**
 * A known executor may omit the `subscribe` field, as the npm package mesos-framework does; it is then assumed to have
 * nothing unacknowledged. Mesos rejects such a call. Unknown executors get Mesos' error.
 */
export function handleExecutorCall(core: Core, call: ExecutorCall, streamId: string | null): CallReply {
  const frameworkId = call.framework_id.value;
  const container = findExecutor(core, frameworkId, call.executor_id.value);
  const lacksSubscribe = call.type === "SUBSCRIBE" && call.subscribe === undefined;
  if (lacksSubscribe && container === undefined) return { status: 400, text: SUBSCRIBE_MISSING };
  if (!core.frameworks.has(frameworkId)) return { status: 400, text: "Framework cannot be found" };
  if (container === undefined) return { status: 400, text: "Executor cannot be found" };
  if (call.type === "SUBSCRIBE" && streamId !== null) return subscribe(core, container, call, streamId);
  if (!container.subscribed) return { status: 403, text: "Executor is not subscribed" };
  if (call.type === "UPDATE" && call.update !== undefined) handleUpdate(core, container, call.update.status);
  if (call.type === "MESSAGE" && call.message !== undefined)
    forwardMessage(core, container, call.message.data);
  return accepted;
}

function forwardMessage(core: Core, container: ContainerRecord, data: Uint8Array): void {
  const { frameworkId, executorId } = container;
  core.counters.messages.valid += 1;
  emitEffect(core, { do: "send", frame: { kind: "executor-message", frameworkId, executorId, data } });
}

/** A new subscription replaces an older one of the same executor. */
function subscribe(core: Core, container: ContainerRecord, call: ExecutorCall, streamId: string): CallReply {
  const id = container.containerId;
  const replaced = dropStream(core, id);
  if (replaced !== null) emitEffect(core, { do: "executor-close", streamId: replaced });
  core.streams.set(streamId, id);
  core.streamOf.set(id, streamId);
  core.deadlines.clear(`register:${id}`);
  scheduleHeartbeat(core, id);
  sendSubscribed(core, container);
  for (const { status } of call.subscribe?.unacknowledged_updates ?? [])
    handleUpdate(core, container, status);
  resolveLostDeliveries(core, container, call);
  if (!container.subscribed) {
    container.subscribed = true;
    saveContainer(core, container);
  }
  sendMissedEvents(core, container);
  return { status: 200, text: "" };
}

function sendSubscribed(core: Core, container: ContainerRecord): void {
  const { executor } = container;
  const framework = core.frameworks.get(container.frameworkId);
  if (executor === null || framework === undefined || core.agentId === null) return;
  sendToExecutor(core, container, {
    type: "SUBSCRIBED",
    subscribed: {
      executor_info: { type: "CUSTOM", ...executor, framework_id: { value: container.frameworkId } },
      framework_info: framework,
      agent_info: { ...core.settings.info, id: { value: core.agentId } },
      container_id: { value: container.containerId },
    },
  });
}

/** Drops the tasks whose LAUNCH was sent but never reached the executor because the connection broke. */
function resolveLostDeliveries(core: Core, container: ContainerRecord, call: ExecutorCall): void {
  const known = new Set((call.subscribe?.unacknowledged_tasks ?? []).map(({ task_id }) => task_id.value));
  for (const task of tasksIn(core, container.containerId)) {
    const isUnconfirmed = task.delivered && task.state === "TASK_STAGING";
    if (isUnconfirmed && !known.has(task.taskId)) dropTask(core, task, "REASON_AGENT_RESTARTED");
  }
}

/** Sends the executor the events that it missed: launches, kills or a shutdown. */
function sendMissedEvents(core: Core, container: ContainerRecord): void {
  if (container.ending !== null) {
    signalTermination(core, container);
    return;
  }
  for (const task of tasksIn(core, container.containerId)) {
    if (isTerminal(task.state)) continue;
    deliverTask(core, container, task);
    if (task.kill !== null) sendPendingKill(core, container, task);
  }
}

function sendPendingKill(core: Core, container: ContainerRecord, task: TaskRecord): void {
  sendToExecutor(core, container, killEvent(task, task.kill?.policy ?? null));
  task.kill = null;
  saveTask(core, task);
}

/** Acknowledges every update once it is checkpointed, even a dropped one, so that the executor does not resend it. */
function handleUpdate(core: Core, container: ContainerRecord, status: TaskStatus): void {
  const task = findTask(core, container.frameworkId, status.task_id.value);
  if (task !== undefined && task.containerId === container.containerId)
    recordUpdate(core, container, task, status);
  const uuid = status.uuid ?? new Uint8Array(0);
  sendToExecutor(core, container, { type: "ACKNOWLEDGED", acknowledged: { task_id: status.task_id, uuid } });
}

function recordUpdate(core: Core, container: ContainerRecord, task: TaskRecord, status: TaskStatus): void {
  const uuid = toHex(status.uuid);
  if (task.received.includes(uuid)) return;
  task.received = [...task.received, uuid].slice(-UPDATE_UUIDS_RETAINED);
  const isEvicted = task.eviction !== undefined && status.state === "TASK_KILLED";
  const cause = isEvicted ? outOfDisk(0, task.eviction) : {};
  const isQueued = enqueueStatus(core, task, { ...executorStatus(core, status, container), ...cause });
  if (!isQueued)
    core.logger.warn("status update from executor dropped", { taskId: task.taskId, state: status.state });
}

export function messageToExecutor(
  core: Core,
  frameworkId: string,
  executorId: string,
  data: Uint8Array,
): void {
  const container = findExecutor(core, frameworkId, executorId);
  const isSent =
    container !== undefined && sendToExecutor(core, container, { type: "MESSAGE", message: { data } });
  core.counters.messages[isSent ? "valid" : "invalid"] += 1;
}

/** The executor may subscribe again. It counts as terminated only when its container exits. */
export function onStreamClosed(core: Core, streamId: string): void {
  const id = core.streams.get(streamId);
  if (id !== undefined) dropStream(core, id);
}

/** Called when the deadline `heartbeat:<id>` expires. */
export function sendHeartbeat(core: Core, container: ContainerRecord): void {
  if (sendToExecutor(core, container, { type: "HEARTBEAT" })) scheduleHeartbeat(core, container.containerId);
}

function scheduleHeartbeat(core: Core, id: ContainerId): void {
  core.deadlines.set(`heartbeat:${id}`, core.now.monotonicMs + EXECUTOR_HEARTBEAT_MS);
}
