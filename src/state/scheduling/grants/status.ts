// The reason and message in a preempted task's terminal status. The master adds them, so agents need no support.

import { encodedMessageBytes } from "../../../kernel/encoded-message.ts";
import { amountText } from "../../../placement/refusal-text.ts";
import { concatChunks } from "../../checkpoint/concat.ts";
import { delimitedField } from "../../codec/protobuf-fields.ts";
import type { Task, TaskStatus } from "../../model.ts";
import type { PreemptedFor, Reason } from "../model.ts";

/** The protobuf tags of TaskStatus.reason (10) and message (4), and the numbers of the reasons. */
const REASON_TAG = 0x50;
const MESSAGE_TAG = 0x22;
const REASONS = { REASON_CONTAINER_PREEMPTED: 17, REASON_MAX_COMPLETION_TIME_REACHED: 33 } as const;

export function preemptionMessage({ name, role, reason, isHidden }: PreemptedFor): string {
  const named = name === "" ? `a task of role ${role}` : name;
  return `Preempted for ${isHidden ? "a task of another namespace" : named}, ${reasonText(reason)}`;
}

function reasonText(reason: Reason): string {
  if (reason.kind === "backfill") return "whose held resources the task had used as backfill";
  if (reason.kind === "time-limit") return "because the task had exceeded its time limit";
  if (reason.kind === "fair-share") return "whose role was far below its fair share";
  if (reason.kind === "priority") return `which has the higher priority ${reason.priority}`;
  return `whose role was ${amountText(reason.resource, reason.millis)} below its guarantee`;
}

/** Returns other statuses unchanged. A victim that finishes or fails on its own keeps that status. */
export function withPreemptionReason({ preempted, terms, kill }: Task, status: TaskStatus): TaskStatus {
  // A member of a gang may fail because its peers were killed, before its own kill arrives.
  const hasLostPeers = status.state === "TASK_FAILED" && terms?.gang !== undefined && kill !== null;
  if (preempted === undefined || (status.state !== "TASK_KILLED" && !hasLostPeers)) return status;
  const message = preemptionMessage(preempted);
  // Frameworks launch a preempted task again, and it would exceed its limit again.
  const reason =
    preempted.reason.kind === "time-limit"
      ? "REASON_MAX_COMPLETION_TIME_REACHED"
      : "REASON_CONTAINER_PREEMPTED";
  const wire = typeof status.wire === "string" ? encodedMessageBytes(status.wire) : status.wire;
  if (!(wire instanceof Uint8Array)) return { ...status, wire: { ...wire, message, reason } };
  // In protobuf, the last occurrence of a field wins.
  const fields = [Uint8Array.of(REASON_TAG, REASONS[reason]), delimitedField(MESSAGE_TAG, message)];
  return { ...status, wire: concatChunks([wire, ...fields]) };
}
