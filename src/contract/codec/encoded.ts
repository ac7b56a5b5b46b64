// Messages that the cluster stores and forwards in encoded form: encoded once on arrival, decoded on demand.
import { assert } from "../../kernel/assert.ts";
import type { EncodedMessage, StoredTaskInfo } from "../../kernel/encoded-message.ts";
import { ok, type Result } from "../../kernel/result.ts";
import { messageTypes } from "../message-types.ts";
import type { Resource, TaskInfo } from "../types.ts";
import { decodeProtobuf, encodeProtobuf } from "./codec.ts";
import type { MessageType } from "./schema.ts";

export function encodedTaskInfo(info: TaskInfo): EncodedMessage {
  const bytes = encodeProtobuf(messageTypes.TaskInfo, info);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1") as EncodedMessage;
}

/** Decodes a stored TaskInfo. Resources without allocation_info are allocated to `role`. */
export function taskInfoOf(wire: StoredTaskInfo, role: string): TaskInfo {
  if (typeof wire !== "string") return wire as unknown as TaskInfo;
  const info = readTaskInfo(wire, role);
  assert(info.ok, "cannot decode a stored TaskInfo", { role });
  return info.value;
}

/** Decodes a stored TaskInfo or TaskStatus without filling anything in. Returns null if it is corrupt. */
export function decodeStored<Message>(
  type: MessageType<Message>,
  wire: EncodedMessage | object,
): Message | null {
  if (typeof wire !== "string" && !(wire instanceof Uint8Array)) return wire as Message;
  const decoded = decodeProtobuf(type, typeof wire === "string" ? Buffer.from(wire, "latin1") : wire);
  return decoded.ok ? decoded.value : null;
}

/** Like `taskInfoOf`, for untrusted input. */
export function readTaskInfo(encoded: EncodedMessage, role: string): Result<TaskInfo, string> {
  const decoded = decodeProtobuf(messageTypes.TaskInfo, Buffer.from(encoded, "latin1"));
  if (!decoded.ok || decoded.value.resources === undefined) return decoded;
  return ok({ ...decoded.value, resources: decoded.value.resources.map(allocatedTo(role)) });
}

function allocatedTo(role: string): (resource: Resource) => Resource {
  return (resource) =>
    resource.allocation_info === undefined ? { ...resource, allocation_info: { role } } : resource;
}
