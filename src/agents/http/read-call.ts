// Decodes a call from an HTTP request, checking method, media types and size. The body is one message, or a RecordIO
// stream whose first message is the call.
import type { IncomingMessage } from "node:http";
import { decodeJson, decodeProtobuf } from "../../contract/codec/codec.ts";
import { RecordDecoder } from "../../contract/codec/record-io.ts";
import type { MessageType } from "../../contract/codec/schema.ts";
import { readBody } from "../../http/request-body.ts";
import { type Encoding, mediaTypes, methodNotAllowed, type TextResponse } from "../../http/responses.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { REQUEST_BYTES_MAX } from "../limits.ts";

export const RECORDS_TYPE = "application/recordio";

export interface DecodedCall<Call> {
  readonly call: Call;
  /** The remaining messages of a streaming request; otherwise empty. Iteration may throw BadRecordError. */
  readonly following: AsyncIterable<Call>;
  readonly isStream: boolean;
}

/** A record in a request stream is malformed, which ends the stream. */
export class BadRecordError extends Error {}

/** The encoding of a request or a response. */
export interface MessageFormat {
  readonly encoding: Encoding;
  /** The media type is RecordIO, and a separate header gives the encoding of the messages. */
  readonly isRecords: boolean;
}

/** Returns null if the connection closed before the call was complete. */
export async function readCall<Call>(
  request: IncomingMessage,
  type: MessageType<Call>,
): Promise<Result<DecodedCall<Call>, TextResponse> | null> {
  if (request.method !== "POST") return err(methodNotAllowed("POST", request.method ?? ""));
  const format = requestFormat(request);
  if (!format.ok) return format;
  if (format.value.isRecords) return readFirstMessage(readMessages(request, type, format.value.encoding));
  const body = await readBody(request, REQUEST_BYTES_MAX);
  if (body.kind === "aborted") return null;
  if (body.kind === "too-large") return err(tooLarge);
  const call = decode(type, body.bytes, format.value.encoding);
  return call.ok
    ? ok({ call: call.value, following: noMessages(), isStream: false })
    : err({ status: 400, text: call.error });
}

const tooLarge: TextResponse = {
  status: 413,
  text: `The body exceeds ${REQUEST_BYTES_MAX} bytes (REQUEST_BYTES_MAX)`,
};

/** The media type must match exactly: Mesos responds with 415 to parameters. */
function requestFormat({ headers }: IncomingMessage): Result<MessageFormat, TextResponse> {
  const type = headers["content-type"];
  if (type === undefined) return err({ status: 400, text: "Expecting 'Content-Type' to be present" });
  const plain = parseEncoding(type);
  if (plain !== null) return ok({ encoding: plain, isRecords: false });
  const text = `Expecting 'Content-Type' of ${mediaTypes.json} or ${mediaTypes.protobuf}`;
  if (type !== RECORDS_TYPE) return err({ status: 415, text });
  const messages = headers["message-content-type"];
  if (messages === undefined) {
    return err({ status: 400, text: `Expecting 'Message-Content-Type' to be present with ${RECORDS_TYPE}` });
  }
  const encoding = parseEncoding(String(messages));
  if (encoding !== null) return ok({ encoding, isRecords: true });
  return err({ status: 415, text: text.replace("'Content-Type'", "'Message-Content-Type'") });
}

function parseEncoding(type: string): Encoding | null {
  if (type === mediaTypes.json) return "json";
  return type === mediaTypes.protobuf ? "protobuf" : null;
}

/**
 * Prefers JSON. A missing Accept header allows any type.
 * @param records whether the response is a stream
 */
export function responseFormat(
  { headers }: IncomingMessage,
  records: boolean,
): Result<MessageFormat, TextResponse> {
  const { accept = "*/*" } = headers;
  const plain = acceptedEncoding(accept);
  if (plain !== null) return ok({ encoding: plain, isRecords: false });
  if (records && parseMediaRanges(accept).includes(RECORDS_TYPE)) {
    const encoding = acceptedEncoding(String(headers["message-accept"] ?? "*/*"));
    if (encoding !== null) return ok({ encoding, isRecords: true });
  }
  return err({
    status: 406,
    text: `Expecting 'Accept' to allow '${mediaTypes.protobuf}' or '${mediaTypes.json}'`,
  });
}

function acceptedEncoding(accept: string): Encoding | null {
  const ranges = parseMediaRanges(accept);
  const allows = (type: string) => ranges.some((range) => ["*/*", "application/*", type].includes(range));
  if (allows(mediaTypes.json)) return "json";
  return allows(mediaTypes.protobuf) ? "protobuf" : null;
}

function parseMediaRanges(accept: string): readonly string[] {
  return accept.split(",").map((range) => (range.split(";")[0] ?? "").trim());
}

async function readFirstMessage<Call>(
  messages: AsyncGenerator<Call>,
): Promise<Result<DecodedCall<Call>, TextResponse> | null> {
  try {
    const first = await messages.next();
    return first.done === true ? null : ok({ call: first.value, following: messages, isStream: true });
  } catch (error) {
    if (error instanceof BadRecordError) return err({ status: 400, text: error.message });
    throw error;
  }
}

/** Reads only as fast as the consumer takes messages. Ends when the request ends or is aborted. */
async function* readMessages<Call>(
  request: IncomingMessage,
  type: MessageType<Call>,
  encoding: Encoding,
): AsyncGenerator<Call> {
  const decoder = new RecordDecoder(REQUEST_BYTES_MAX);
  for await (const chunk of readChunks(request)) {
    const records = decoder.push(chunk);
    if (!records.ok) throw new BadRecordError(records.error);
    for (const record of records.value) {
      const message = decode(type, record, encoding);
      if (!message.ok) throw new BadRecordError(message.error);
      yield message.value;
    }
  }
}

async function* readChunks(request: IncomingMessage): AsyncGenerator<Uint8Array> {
  try {
    // Do not destroy the request if the consumer stops early: the connection may be reused.
    for await (const chunk of request.iterator({ destroyOnReturn: false })) yield chunk as Uint8Array;
  } catch {
    // The client disconnected.
  }
}

async function* noMessages(): AsyncGenerator<never> {}

function decode<Message>(
  type: MessageType<Message>,
  bytes: Uint8Array,
  encoding: Encoding,
): Result<Message, string> {
  return encoding === "protobuf"
    ? decodeProtobuf(type, bytes)
    : decodeJson(type, Buffer.from(bytes).toString("utf8"));
}
