// Reads and parses the JSON body of a request.
import type { IncomingMessage } from "node:http";
import { decodeText } from "../../../contract/decode-text.ts";
import { readBody } from "../../../http/request-body.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { EngineError, invalid } from "./errors.ts";
import { DOCKER_JSON_BYTES_MAX } from "./limits.ts";

export function bodyTooLarge(): EngineError {
  return new EngineError(
    413,
    `the body is longer than ${DOCKER_JSON_BYTES_MAX} bytes (DOCKER_JSON_BYTES_MAX)`,
  );
}

export function bodyIncomplete(): EngineError {
  return invalid("invalid JSON: got EOF while reading request body");
}

export async function readRequestBody(request: IncomingMessage): Promise<Uint8Array> {
  const body = request.destroyed ? undefined : await readBody(request, DOCKER_JSON_BYTES_MAX);
  if (body?.kind === "whole") return body.bytes;
  throw body?.kind === "too-large" ? bodyTooLarge() : bodyIncomplete();
}

export function parseJsonBody(
  { headers }: IncomingMessage,
  bytes: Uint8Array,
): Readonly<Record<string, unknown>> {
  if (bytes.length === 0) return {};
  const type = (headers["content-type"] ?? "").split(";")[0]?.trim().toLowerCase();
  if (type !== "application/json")
    throw invalid(`unsupported Content-Type header (${type}): must be 'application/json'`);
  let value: unknown;
  try {
    value = JSON.parse(decodeText(bytes)) ?? {};
  } catch (error) {
    throw invalid(`invalid JSON: ${errorMessage(error)}`);
  }
  if (!isObject(value)) throw invalid("invalid JSON: the body must be an object");
  return value;
}
