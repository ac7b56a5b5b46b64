// Compacts task statuses. A status arrives as a view of a larger buffer (its log entry or, on the leader, a pool),
// which is cheap because most are soon replaced. But a long-lived view would retain the whole buffer, and two objects
// plus off-heap memory per status are too costly for a million tasks. Each checkpoint visits every task anyway, so it
// converts the remaining views to strings. Snapshots contain only strings.

import { detachString } from "../kernel/detach-string.ts";
import { encodedMessageBytes, toEncodedMessage } from "../kernel/encoded-message.ts";
import type { Task, TaskStatus } from "./model.ts";

/** The number of extra bytes that a status's `data` may retain in its underlying buffer. */
const SHARED_BYTES_MAX = 64;

/** Compacts the task's statuses in place. Skips frozen states, which belong to tools. */
export function compactStatuses(task: Task): void {
  if (Object.isFrozen(task) || Object.isFrozen(task.statuses)) return;
  const compacted = compactedFields(task);
  // This also replaces the array: after a push, V8 reserves 17 slots.
  if (compacted !== null) Object.assign(task, compacted);
  shareUuid(task);
}

/** The last acknowledged update is usually the latest status, so both can share one uuid string. */
export function shareUuid(task: Task): void {
  const uuid = task.statuses.at(-1)?.uuid ?? null;
  if (uuid !== null && task.acknowledgedUuid === uuid) task.acknowledgedUuid = uuid;
}

/** Returns the task with compacted statuses, or the same object if they already are. */
export function withCompactStatuses(task: Task): Task {
  const compacted = compactedFields(task);
  return compacted === null ? task : { ...task, ...compacted };
}

/** Returns null if the statuses are already compact. */
function compactedFields({
  statuses,
  unacknowledged,
}: Task): Pick<Task, "statuses" | "unacknowledged"> | null {
  if (!statuses.some(isBufferView) && (unacknowledged === null || !isBufferView(unacknowledged))) return null;
  const compacted = statuses.map((status) => compactStatus(status));
  return {
    statuses: compacted,
    unacknowledged: compactUnacknowledged(unacknowledged, statuses.at(-1), compacted.at(-1)),
  };
}

/** The unacknowledged update is usually the latest status, so they can share an object or a string. */
function compactUnacknowledged(
  status: TaskStatus | null,
  last?: TaskStatus,
  compacted?: TaskStatus,
): TaskStatus | null {
  if (status === null || last === undefined || compacted === undefined)
    return status && compactStatus(status);
  if (status === last) return compacted;
  return compactStatus(status, status.wire === last.wire ? compacted.wire : undefined);
}

/** Converts a compacted status back to the byte form that events carry. */
export function statusInBytes(status: TaskStatus): TaskStatus {
  return typeof status.wire === "string" ? { ...status, wire: encodedMessageBytes(status.wire) } : status;
}

function isBufferView({ wire, data }: TaskStatus): boolean {
  return wire instanceof Uint8Array || (data !== undefined && retainsLargerBuffer(data));
}

function retainsLargerBuffer({ buffer, byteLength }: Uint8Array): boolean {
  return buffer.byteLength - byteLength > SHARED_BYTES_MAX;
}

/** @param text the status's bytes as a string, if already converted */
function compactStatus(status: TaskStatus, text?: TaskStatus["wire"]): TaskStatus {
  if (!isBufferView(status)) return status;
  const { state, at, wire, data } = status;
  const uuid = status.uuid === null ? null : detachString(status.uuid);
  const compacted = text ?? (wire instanceof Uint8Array ? toEncodedMessage(wire) : wire);
  return data === undefined
    ? { state, uuid, at, wire: compacted }
    : { state, uuid, at, wire: compacted, data: new Uint8Array(data) };
}
