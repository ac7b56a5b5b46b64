// Decodes a call to a v1 API, checking the method, content type and body in Mesos' order.
import type { IncomingMessage } from "node:http";
import type { EncodedBytesCollector } from "../../contract/codec/codec.ts";
import type { MessageType } from "../../contract/codec/schema.ts";
import { findInvalidUtf8Line } from "../../contract/decode-text.ts";
import { type Body, readBody } from "../../http/request-body.ts";
import type { ApiLimits } from "../types.ts";
import { decode, requestFormat } from "./formats.ts";
import { badRequest, methodNotAllowed, type Reply, text, tooLarge } from "./reply.ts";

export interface DecodedCall<Call> {
  readonly call: Call;
  readonly bodyBytes: number;
}

/** The decoded call, the reply that rejects it, or null if the client has disconnected. */
export type Decoded<Call> = DecodedCall<Call> | Reply | null;

/** For operator calls. Their bodies are often hand-written files, so JSON is checked for valid UTF-8. */
export async function decodeCall<Call>(
  type: MessageType<Call>,
  request: IncomingMessage,
  limits: ApiLimits,
): Promise<Decoded<Call>> {
  const rejection = rejectUnlessPost(request);
  if (rejection !== null) return rejection;
  const body = await readBody(request, limits.requestBodyBytesMax);
  const isJson = requestFormat(request.headers["content-type"] ?? "") === "json";
  return (isJson ? rejectInvalidUtf8(body) : null) ?? decodeCallBody(type, request, body, limits);
}

/** Rejects invalid UTF-8, which would otherwise silently change a name such as a role's. */
export function rejectInvalidUtf8(body: Body): Reply | null {
  const line = body.kind === "whole" ? findInvalidUtf8Line(body.bytes) : null;
  return line === null ? null : badRequest(`The body is not UTF-8 (line ${line})`);
}

/** Runs before the body is read. */
export function rejectUnlessPost({ method = "" }: IncomingMessage): Reply | null {
  return method === "POST" ? null : methodNotAllowed("POST", method);
}

/** @param forms collects the original encodings of the message types that it selects */
export function decodeCallBody<Call>(
  type: MessageType<Call>,
  request: IncomingMessage,
  body: Body,
  limits: ApiLimits,
  forms: EncodedBytesCollector | null = null,
): Decoded<Call> {
  if (body.kind === "aborted") return null;
  if (body.kind === "too-large") return tooLarge(limits.requestBodyBytesMax);
  const contentType = request.headers["content-type"];
  if (contentType === undefined) return badRequest("Expecting 'Content-Type' to be present");
  const format = requestFormat(contentType);
  if (format === null) {
    return text(415, "Expecting 'Content-Type' of application/json or application/x-protobuf");
  }
  const decoded = decode(type, format, body.bytes, forms);
  return decoded.ok ? { call: decoded.value, bodyBytes: body.bytes.byteLength } : badRequest(decoded.error);
}
