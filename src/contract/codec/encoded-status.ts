// A TaskStatus stays encoded on its way from the agent through the log to the framework: the master reads only the few
// fields that it needs. `data` is stored separately, because it is dropped once the status is no longer current.
import { err, ok, type Result } from "../../kernel/result.ts";
import { messageTypes } from "../message-types.ts";
import { enumNumbers, type TaskState, type TaskStatus } from "../types.ts";
import { decodeProtobuf, encodeProtobuf } from "./codec.ts";
import { isCanonical, LENGTH_DELIMITED, ProtobufScan } from "./protobuf-scan.ts";

export interface EncodedStatus {
  /** The TaskStatus in protobuf, without `data`. */
  readonly bytes: Uint8Array;
  readonly data: Uint8Array | null;
}

/** The fields of a status that the master reads. */
export interface StatusSummary {
  readonly taskId: string;
  readonly state: TaskState;
  /** Lower-case hexadecimal. */
  readonly uuid: string | null;
  /** Seconds since the epoch. Null if absent, NaN or out of range. */
  readonly timestamp: number | null;
  readonly healthy?: boolean;
}

export interface ParsedStatus {
  readonly summary: StatusSummary;
  readonly status: EncodedStatus;
}

/** Field numbers of mesos.v1.TaskStatus. */
const TASK_ID = 1;
const STATE = 2;
const DATA = 3;
const TIMESTAMP = 6;
const HEALTHY = 8;
const UUID = 11;

const UUID_BYTES_MAX = 16;
/** The range of a Date. Within it, millisecond values and their differences are exact. */
const TIMESTAMP_SECONDS_MAX = 8.64e12;

const stateNames = new Map(
  Object.entries(enumNumbers.TaskState).map(([name, number]) => [number as number, name as TaskState]),
);

/** Returns the TaskState with this enum number, if any. */
export function taskStateOf(number: number): TaskState | undefined {
  return stateNames.get(number);
}

export function encodeStatus(status: TaskStatus): EncodedStatus {
  const { data, ...rest } = status;
  return { bytes: encodeProtobuf(messageTypes.TaskStatus, rest), data: data ?? null };
}

export function decodeStatus({ bytes, data }: EncodedStatus): Result<TaskStatus, string> {
  const status = decodeProtobuf(messageTypes.TaskStatus, bytes);
  return !status.ok || data === null ? status : ok({ ...status.value, data });
}

/**
 * Reads the summary of an incoming status. Canonical bytes, which agents send, are used unchanged. Other bytes are
 * decoded and re-encoded, which may fail.
 */
export function readStatus(bytes: Buffer, data: Uint8Array | null): Result<ParsedStatus, string> {
  const summary = isCanonical(messageTypes.TaskStatus, bytes) ? scanSummary(bytes) : null;
  return summary === null ? readNonCanonical({ bytes, data }) : ok({ summary, status: { bytes, data } });
}

function readNonCanonical(status: EncodedStatus): Result<ParsedStatus, string> {
  const decoded = decodeStatus(status);
  if (!decoded.ok) return decoded;
  const reencoded = encodeStatus(decoded.value);
  const summary = scanSummary(Buffer.from(reencoded.bytes));
  return summary === null
    ? err("the status has no task id or an invalid uuid")
    : ok({ summary, status: reencoded });
}

/** Expects a canonical message. Returns null if it has no task id, has an oversized uuid, or contains `data`. */
function scanSummary(bytes: Buffer): StatusSummary | null {
  let taskId = "";
  let state: TaskState | undefined;
  let uuid: string | null = null;
  let timestamp: number | null = null;
  let health: Pick<StatusSummary, "healthy"> | undefined;
  for (const scan = new ProtobufScan(bytes); scan.at < bytes.length;) {
    const tag = scan.varint();
    const end = (tag & 7) === LENGTH_DELIMITED ? scan.varint() + scan.at : 0;
    const start = scan.at;
    switch (tag >>> 3) {
      case TASK_ID:
        taskId = readId(bytes, start, end);
        break;
      case STATE:
        state = stateNames.get(bytes[start] as number);
        break;
      case DATA:
        return null;
      case TIMESTAMP:
        timestamp = validTimestamp(bytes.readDoubleLE(start));
        break;
      case HEALTHY:
        health = { healthy: bytes[start] !== 0 };
        break;
      case UUID:
        if (end - start > UUID_BYTES_MAX) return null;
        uuid = bytes.toString("hex", start, end);
        break;
    }
    if (end > 0) scan.at = end;
    else scan.skip(tag & 7);
  }
  return taskId === "" || state === undefined ? null : { taskId, state, uuid, timestamp, ...health };
}

/** Returns null for NaN too. */
function validTimestamp(seconds: number): number | null {
  return Math.abs(seconds) <= TIMESTAMP_SECONDS_MAX ? seconds : null;
}

/** Reads the string of a message whose only field is that string. */
function readId(bytes: Buffer, start: number, end: number): string {
  const scan = new ProtobufScan(bytes, start + 1);
  const length = scan.varint();
  return bytes.toString("utf8", end - length, end);
}
