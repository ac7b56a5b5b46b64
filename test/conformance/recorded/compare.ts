// Compares the status, headers and body of a response with the recording. Returns one line per difference.

import type { MessageType } from "../../../src/contract/codec/schema.ts";
import { messageTypes } from "../../../src/contract/message-types.ts";
import type { TestResponse } from "../../unit/api/support/client.ts";
import { fromProtobuf, type Ids, type Json, type Recording, withIds } from "./recordings.ts";
import { shapeDifferences } from "./shape.ts";

/** Headers whose value differs in every response. */
const VOLATILE: ReadonlySet<string> = new Set(["date", "mesos-stream-id"]);

/** @param ids replacements for the recorded ids */
export function responseDifferences(recording: Recording, actual: TestResponse, ids: Ids): readonly string[] {
  const status = statusDifferences(recording, actual);
  if (status.length > 0) return status;
  return [...headerDifferences(recording, actual, ids), ...bodyDifferences(recording, actual, ids)];
}

export function statusDifferences({ request, response }: Recording, actual: TestResponse): readonly string[] {
  if (response.status === null) return [`status: ${actual.status} instead of none`];
  if (response.status === actual.status) return [];
  const type = typeof request.body?.type === "string" ? ` of ${request.body.type}` : "";
  return [`status${type}: ${actual.status} instead of ${response.status}`];
}

export function headerDifferences(
  { response }: Recording,
  actual: TestResponse,
  ids: Ids,
): readonly string[] {
  const names = Object.keys(response.headers);
  if (names.join() !== actual.headerNames.join()) {
    return [`headers: ${actual.headerNames.join()} instead of ${names.join()}`];
  }
  return names.flatMap((name) => {
    const lower = name.toLowerCase();
    const observed = actual.headers[lower] ?? "";
    if (VOLATILE.has(lower)) return [];
    if (lower === "content-length") return lengthDifferences(actual, observed);
    const recorded = withIds(response.headers[name] ?? "", ids);
    return recorded === observed ? [] : [`header ${name}: ${observed} instead of ${recorded}`];
  });
}

/**
 * Body lengths differ from the recording, so Content-Length is checked against the actual body. HEAD responses have no
 * body.
 */
function lengthDifferences(actual: TestResponse, length: string): readonly string[] {
  if (actual.body.length === 0 || Number(length) === actual.body.length) return [];
  return [`header Content-Length: ${length} for ${actual.body.length} bytes`];
}

function bodyDifferences({ response }: Recording, actual: TestResponse, ids: Ids): readonly string[] {
  if (response.body !== undefined) return shapeDifferences(response.body, JSON.parse(actual.text));
  if (response.body_base64 !== undefined) return protobufDifferences(response.body_base64, actual);
  const recorded = withIds(response.body_text ?? "", ids);
  return recorded === actual.text ? [] : [`body: ${actual.text} instead of ${recorded}`];
}

function protobufDifferences(base64: string, actual: TestResponse): readonly string[] {
  const type = messageTypes.MasterResponse as MessageType<unknown>;
  return shapeDifferences(fromProtobuf(type, Buffer.from(base64, "base64")), fromProtobuf(type, actual.body));
}

/** Compares the shape, and also the exact message of a status update that the master generated. */
export function eventDifferences(recorded: Json, observed: Json, ids: Ids): readonly string[] {
  const shapes = shapeDifferences(recorded, observed);
  const [recordedStatus, actualStatus] = [recorded.update?.status, observed.update?.status];
  if (recordedStatus?.source !== "SOURCE_MASTER" || recordedStatus.message === undefined) return shapes;
  const message = withIds(recordedStatus.message, ids);
  return message === actualStatus?.message
    ? shapes
    : [...shapes, `message of ${recordedStatus.state}: ${actualStatus?.message} instead of ${message}`];
}
