// The reason and message in a preempted task's terminal status. The master adds them, so agents need no support.

import { utf8ToBytes } from "@noble/hashes/utils.js";
import { formatMillis } from "../../allocator/index.ts";
import { encodedMessageBytes } from "../../kernel/encoded-message.ts";
import { concatChunks } from "../checkpoint/concat.ts";
import type { Task, TaskStatus } from "../model.ts";
import type { PreemptedFor, Reason } from "./model.ts";

/** The protobuf encoding of TaskStatus.reason (10) = REASON_CONTAINER_PREEMPTED (17), and the tag of message (4). */
const REASON_FIELD = [0x50, 17];
const MESSAGE_TAG = 0x22;

export function preemptionMessage({ name, role, reason, isHidden }: PreemptedFor): string {
  const named = name === "" ? `a task of role ${role}` : name;
  return `Preempted for ${isHidden ? "a task of another namespace" : named}, ${reasonText(reason)}`;
}

function reasonText(reason: Reason): string {
  if (reason.kind === "fair-share") return "whose role was far below its fair share";
  if (reason.kind === "priority") return `which has the higher priority ${reason.priority}`;
  return `whose role was ${amountText(reason.resource, reason.millis)} below its guarantee`;
}

export function amountText(resource: string, millis: number): string {
  const [amount, plural] = [formatMillis(millis), millis === 1_000 ? "" : "s"];
  if (resource === "cpus") return `${amount} CPU${plural}`;
  if (resource === "gpus") return `${amount} GPU${plural}`;
  if (resource === "mem") return `${amount} MB of memory`;
  return resource === "disk" ? `${amount} MB of disk` : `${amount} ${resource}`;
}

/** Returns other statuses unchanged. A victim that finishes or fails on its own keeps that status. */
export function withPreemptionReason({ preempted }: Task, status: TaskStatus): TaskStatus {
  if (preempted === undefined || status.state !== "TASK_KILLED") return status;
  const message = preemptionMessage(preempted);
  const wire = typeof status.wire === "string" ? encodedMessageBytes(status.wire) : status.wire;
  if (!(wire instanceof Uint8Array))
    return { ...status, wire: { ...wire, message, reason: "REASON_CONTAINER_PREEMPTED" } };
  // In protobuf, the last occurrence of a field wins.
  const text = utf8ToBytes(message);
  const fields = Uint8Array.from([...REASON_FIELD, MESSAGE_TAG, ...varint(text.length)]);
  return { ...status, wire: concatChunks([wire, fields, text]) };
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
