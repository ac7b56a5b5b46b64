// Decodes and validates frames of the agent protocol, and converts the cluster's messages for agents into that
// protocol.

import { Unpackr } from "msgpackr";
import { isAdmissionResult } from "../../contract/admission/frames.ts";
import type { DrainRequest, FromAgent, RegisterAgent, ToAgent } from "../../contract/agent-protocol.ts";
import { STATUSES_FRAME_BYTES_MAX } from "../../contract/agent-protocol.ts";
import { isBackupResult } from "../../contract/backups/frames.ts";
import { decodeProtobuf, encodeProtobuf } from "../../contract/codec/codec.ts";
import { taskInfoOf } from "../../contract/codec/encoded.ts";
import { decodeReports, isReportsFrame, type ReceivedReport } from "../../contract/codec/status-reports.ts";
import { LEAVE_MS_MAX } from "../../contract/drains/limits.ts";
import { isImageReport } from "../../contract/images/frames.ts";
import { messageTypes } from "../../contract/message-types.ts";
import { isHashesFrame, isWatchFrame } from "../../contract/network-table/frames.ts";
import type { ExecutorInfo, FrameworkInfo, KillPolicy } from "../../contract/types.ts";
import { enumNumbers } from "../../contract/types.ts";
import { isUsageReport } from "../../contract/usage/frames.ts";
import { GATES } from "../../kernel/agents/oversubscription.ts";
import { isMessageObject, isNonEmptyString } from "../../kernel/is-object.ts";
import { MOVE_FAILURE_CHARACTERS_MAX } from "../../kernel/volumes/moves.ts";
import { RBD_PROBLEM_CHARACTERS_MAX } from "../../kernel/volumes/rbd.ts";
import type { AgentMessage } from "../../state/effects.ts";
import type { DrainConfig } from "../../state/model.ts";
import { resourcesToWire } from "../convert/resources.ts";
import { bytesOf } from "../convert/uuids.ts";
import { isNetworkStatus, normalizeStatus } from "../network/agent-links.ts";

export type RunMessage = Extract<AgentMessage, { readonly kind: "run" }>;

/** The messages whose frames need nothing from the session. */
export type PlainMessage = Exclude<
  AgentMessage,
  { readonly kind: "network-config" | "rbd-volumes" | "rbd-discarded" | "log-collector" }
>;

type RunGroupMessage = Extract<AgentMessage, { readonly kind: "run-group" }>;

type PlainObject = { readonly [field: string]: unknown };

/** A message from an agent, with its statuses still in encoded form. */
export type AgentReport =
  | Exclude<FromAgent, { readonly kind: "status" | "statuses" }>
  | { readonly kind: "statuses"; readonly reports: readonly ReceivedReport[] };

/** Copies buffers, so that a queued message does not retain the socket's memory. */
const unpackr = new Unpackr({ useRecords: false, mapsAsObjects: true, copyBuffers: true });

/** Returns null if the frame is not a valid message from an agent. */
export function decodeAgentFrame(frame: Uint8Array): AgentReport | null {
  if (isReportsFrame(frame)) return decodeReportsFrame(frame);
  const value = tryUnpack(frame);
  if (!isMessageObject(value) || !isFromAgent(value)) return null;
  if (value.kind === "network-status") return { kind: value.kind, status: normalizeStatus(value.status) };
  if (value.kind === "resume" && value.clusterNetwork !== undefined)
    return { ...value, clusterNetwork: normalizeStatus(value.clusterNetwork) };
  return value.kind === "register" ? normalizeRegister(value) : value;
}

/** Round-trips the AgentInfo through its schema, which guarantees the field types whatever the frame contained. */
function normalizeRegister(frame: RegisterAgent): RegisterAgent | null {
  try {
    const type = messageTypes.AgentInfo;
    const info = decodeProtobuf(type, encodeProtobuf(type, frame.info));
    const { clusterNetwork: status } = frame;
    const network = status === undefined ? {} : { clusterNetwork: normalizeStatus(status) };
    return info.ok ? { ...frame, info: info.value, ...network } : null;
  } catch {
    return null;
  }
}

function decodeReportsFrame(frame: Uint8Array): AgentReport | null {
  const reports = decodeReports(frame);
  if (reports === null || (reports.length > 1 && frame.byteLength > STATUSES_FRAME_BYTES_MAX)) return null;
  return { kind: "statuses", reports };
}

/** Converts a message from the cluster to its agent protocol form. */
export function toAgentMessage(message: PlainMessage): ToAgent {
  if (message.kind === "volumes") return volumesMessage(message);
  if (message.kind === "copy-volumes" || message.kind === "extend") return message;
  if (message.kind === "drain") return { kind: "drain", order: toDrainRequest(message.config) };
  const { frameworkId } = message;
  switch (message.kind) {
    case "run": {
      const task = taskInfoOf(message.task, message.role);
      return { kind: "run", framework: frameworkInfo(message), task };
    }
    case "run-group":
      return groupMessage(message);
    case "kill": {
      const { taskId, policy } = message;
      return {
        kind: "kill",
        frameworkId,
        taskId,
        ...(policy === null ? {} : { killPolicy: policy as KillPolicy }),
      };
    }
    case "acknowledge":
      return { kind: "acknowledge", frameworkId, taskId: message.taskId, uuid: bytesOf(message.uuid) };
    case "framework-message":
      return { kind: "framework-message", frameworkId, executorId: message.executorId, data: message.data };
    case "shutdown-executor":
      return { kind: "shutdown-executor", frameworkId, executorId: message.executorId };
    case "shutdown-framework":
      return { kind: "shutdown-framework", frameworkId };
  }
}

function groupMessage(message: RunGroupMessage): ToAgent {
  const { executor, joinsExecutor, tasks, role } = message;
  return {
    kind: "run-group",
    framework: frameworkInfo(message),
    executor: executor as unknown as ExecutorInfo,
    ...(joinsExecutor ? { joinsExecutor } : {}),
    tasks: tasks.map((task) => taskInfoOf(task, role)),
  };
}

function volumesMessage({
  agentId,
  registeredAt,
  asOf,
  volumes,
  converted,
}: Extract<AgentMessage, { readonly kind: "volumes" }>): ToAgent {
  const resources = converted && { converted: resourcesToWire(converted, "refined", null) };
  return { kind: "volumes", registration: `${agentId} ${registeredAt}`, asOf, volumes, ...resources };
}

export function toDrainRequest(config: DrainConfig): DrainRequest;
export function toDrainRequest(config: DrainConfig | null): DrainRequest | null;
export function toDrainRequest(config: DrainConfig | null): DrainRequest | null {
  if (config === null) return null;
  const { maxGraceNanos, ...rest } = config;
  return maxGraceNanos === null ? rest : { maxGracePeriod: { nanoseconds: maxGraceNanos }, ...rest };
}

/** Returns the FrameworkInfo with its id filled in. */
export function frameworkInfo({
  framework,
  frameworkId,
}: Pick<RunMessage, "framework" | "frameworkId">): FrameworkInfo {
  return { ...(framework.wire as unknown as FrameworkInfo), id: { value: frameworkId } };
}

function tryUnpack(frame: Uint8Array): unknown {
  try {
    return unpackr.unpack(frame);
  } catch {
    return null;
  }
}

function isFromAgent(
  value: PlainObject,
): value is PlainObject & Exclude<AgentReport, { readonly kind: "statuses" }> {
  switch (value.kind) {
    case "register":
      return isRegister(value);
    case "resume":
      return isResume(value);
    case "executor-message":
      return (
        isNonEmptyString(value.frameworkId) &&
        isNonEmptyString(value.executorId) &&
        value.data instanceof Uint8Array
      );
    case "executor-exited":
      return (
        isNonEmptyString(value.frameworkId) &&
        isNonEmptyString(value.executorId) &&
        Number.isSafeInteger(value.waitStatus)
      );
    case "network-status":
      return isNetworkStatus(value.status);
    case "network-applied":
      return Number.isSafeInteger(value.barrier);
    case "network-hashes":
      return isHashesFrame(value);
    case "network-watch":
      return isWatchFrame(value);
    case "network-snapshot-wanted":
      return true;
    case "admission-result":
      return isAdmissionResult(value);
    case "backup-result":
      return isBackupResult(value);
    case "images-held":
    case "image-wanted":
      return isImageReport(value);
    case "usage-index":
    case "usage-result":
      return isUsageReport(value);
    case "move-report":
      return isNonEmptyString(value.moveId) && isMessageObject(value.report) && isMoveReport(value.report);
    case "rbd-report":
      return isMessageObject(value.report) && isRbdReport(value.report);
    case "retained":
      return Array.isArray(value.volumes) && value.volumes.every(isRetainedVolume);
    case "inventory":
      return value.item === null || isMessageObject(value.item);
    case "oversubscription":
      return isOversubscription(value);
    case "leave":
      return isLeave(value);
    case "pong":
    case "unregister":
      return true;
    default:
      return false;
  }
}

function isLeave({ withinMs, mayWait }: PlainObject): boolean {
  const isTime = Number.isInteger(withinMs) && Number(withinMs) >= 0 && Number(withinMs) <= LEAVE_MS_MAX;
  return isTime && typeof mayWait === "boolean";
}

function isOversubscription({ gate, cpuMillis, memoryMb, withheldMb = 0 }: PlainObject): boolean {
  const isAmount = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;
  return GATES.some((each) => each === gate) && [cpuMillis, memoryMb, withheldMb].every(isAmount);
}

function isRetainedVolume(value: unknown): boolean {
  if (!isMessageObject(value)) return false;
  const { owner, name, persistenceId, since, initialized } = value;
  const areTexts = [owner, name, persistenceId].every((each) => typeof each === "string");
  return areTexts && Number.isSafeInteger(since) && typeof initialized === "boolean";
}

function isRbdReport({ step, image, epoch, address, formerAddress, problem }: PlainObject): boolean {
  const isText = (value: unknown) => isNonEmptyString(value) && value.length <= RBD_PROBLEM_CHARACTERS_MAX;
  if (!isText(image)) return false;
  if (step === "released") return isText(address);
  if (!Number.isSafeInteger(epoch)) return false;
  if (step === "problem") return problem === null || isText(problem);
  return step === "claim" && isText(address) && (formerAddress === null || isText(formerAddress));
}

function isMoveReport({ step, ticket, isFinal, frozenMs, progress, reason }: PlainObject): boolean {
  if (step === "offered")
    return isNonEmptyString(ticket) && typeof isFinal === "boolean" && Number.isFinite(frozenMs);
  if (step === "failed") return isNonEmptyString(reason) && reason.length <= MOVE_FAILURE_CHARACTERS_MAX;
  if (step !== "working") return step === "copied" || step === "verified" || step === "confirmed";
  return (
    progress === undefined ||
    (isMessageObject(progress) && [progress.pass, progress.bytes].every(Number.isFinite))
  );
}

/** It also accepts the frames of unsupported releases, so that such an agent is refused by name. */
function isRegister(value: PlainObject): boolean {
  return (
    Number.isSafeInteger(value.protocolVersion) &&
    (value.agentId === undefined || isNonEmptyString(value.agentId)) &&
    (value.instance === undefined || isNonEmptyString(value.instance)) &&
    (value.moved === undefined || typeof value.moved === "boolean") &&
    (value.disk === undefined ||
      (isMessageObject(value.disk) && Number.isSafeInteger(value.disk.generation))) &&
    isMessageObject(value.info) &&
    isNonEmptyString(value.info.hostname) &&
    isListOf(value.info.resources ?? [], isMessageObject) &&
    isListOf(value.info.attributes ?? [], isMessageObject) &&
    typeof value.version === "string" &&
    (value.tasksPerRunMax === undefined || Number.isSafeInteger(value.tasksPerRunMax)) &&
    (value.clusterNetwork === undefined || isNetworkStatus(value.clusterNetwork)) &&
    isListOf(value.tasks, isTaskRow) &&
    isListOf(value.executors, isExecutorRow)
  );
}

function isResume({ agentId, instance, registration, digest, clusterNetwork }: PlainObject): boolean {
  return (
    isNonEmptyString(agentId) &&
    (instance === undefined || isNonEmptyString(instance)) &&
    Number.isFinite(registration) &&
    Number.isFinite(digest) &&
    (clusterNetwork === undefined || isNetworkStatus(clusterNetwork))
  );
}

function isTaskRow(row: unknown): boolean {
  return (
    isMessageObject(row) &&
    isNonEmptyString(row.frameworkId) &&
    isNonEmptyString(row.taskId) &&
    isTaskState(row.state)
  );
}

function isExecutorRow(row: unknown): boolean {
  return (
    isMessageObject(row) &&
    isNonEmptyString(row.frameworkId) &&
    isMessageObject(row.executor) &&
    isIdMessage(row.executor.executor_id)
  );
}

function isIdMessage(id: unknown): boolean {
  return isMessageObject(id) && isNonEmptyString(id.value);
}

function isTaskState(state: unknown): boolean {
  return typeof state === "string" && Object.hasOwn(enumNumbers.TaskState, state);
}

function isListOf(list: unknown, isItem: (item: unknown) => boolean): boolean {
  return Array.isArray(list) && list.every(isItem);
}
