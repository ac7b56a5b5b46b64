// Compacts task statuses. A status arrives as a view of a larger buffer (its log entry or, on the leader, a pool),
// which is cheap because most are soon replaced. But a long-lived view would retain the whole buffer, and two objects
// plus off-heap memory per status are too costly for a million tasks. Each checkpoint visits every task anyway, so it
// converts the remaining views to strings. Snapshots contain only strings.
import { bytesOf, encodedOf } from "../kernel/encoded.ts";
import { ownText } from "../kernel/own-text.ts";
import type { Task, TaskStatus } from "./model.ts";

/** The number of extra bytes that a status's `data` may retain in its underlying buffer. */
const SHARED_BYTES_MAX = 64;

/** Compacts the task's statuses in place. Skips frozen states, which belong to tools. */
export function ownStatuses(task: Task): void {
  if (Object.isFrozen(task) || Object.isFrozen(task.statuses)) return;
  const own = ownedOf(task);
  // This also replaces the array: after a push, V8 reserves 17 slots.
  if (own !== null) Object.assign(task, own);
  shareUuid(task);
}

/** The last acknowledged update is usually the latest status, so both can share one uuid string. */
export function shareUuid(task: Task): void {
  const uuid = task.statuses.at(-1)?.uuid ?? null;
  if (uuid !== null && task.acknowledgedUuid === uuid) task.acknowledgedUuid = uuid;
}

/** Returns the task with compacted statuses, or the same object if they already are. */
export function withOwnStatuses(task: Task): Task {
  const own = ownedOf(task);
  return own === null ? task : { ...task, ...own };
}

/** Returns null if the statuses are already compact. */
function ownedOf({ statuses, unacknowledged }: Task): Pick<Task, "statuses" | "unacknowledged"> | null {
  if (!statuses.some(isForeign) && (unacknowledged === null || !isForeign(unacknowledged))) return null;
  const own = statuses.map((status) => owned(status));
  return { statuses: own, unacknowledged: ownedLast(unacknowledged, statuses.at(-1), own.at(-1)) };
}

/** The unacknowledged update is usually the latest status, so they can share an object or a string. */
function ownedLast(status: TaskStatus | null, last?: TaskStatus, own?: TaskStatus): TaskStatus | null {
  if (status === null || last === undefined || own === undefined) return status && owned(status);
  if (status === last) return own;
  return owned(status, status.wire === last.wire ? own.wire : undefined);
}

/** Converts a compacted status back to the byte form that events carry. */
export function statusInBytes(status: TaskStatus): TaskStatus {
  return typeof status.wire === "string" ? { ...status, wire: bytesOf(status.wire) } : status;
}

function isForeign({ wire, data }: TaskStatus): boolean {
  return wire instanceof Uint8Array || (data !== undefined && holdsMore(data));
}

function holdsMore({ buffer, byteLength }: Uint8Array): boolean {
  return buffer.byteLength - byteLength > SHARED_BYTES_MAX;
}

/** @param text the status's bytes as a string, if already converted */
function owned(status: TaskStatus, text?: TaskStatus["wire"]): TaskStatus {
  if (!isForeign(status)) return status;
  const { state, at, wire, data } = status;
  const uuid = status.uuid === null ? null : ownText(status.uuid);
  const own = text ?? (wire instanceof Uint8Array ? encodedOf(wire) : wire);
  return data === undefined
    ? { state, uuid, at, wire: own }
    : { state, uuid, at, wire: own, data: new Uint8Array(data) };
}
