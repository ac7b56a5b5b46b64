// The two encodings of the v1 APIs, JSON and protobuf: content negotiation and codecs.
import {
  decodeJson,
  decodeProtobuf,
  type EncodedBytesCollector,
  encodeJson,
  encodeProtobuf,
} from "../../contract/codec/codec.ts";
import { type Chunks, totalLength } from "../../contract/codec/composer.ts";
import { encodeRecord } from "../../contract/codec/record-io.ts";
import type { MessageType } from "../../contract/codec/schema.ts";
import { decodeText } from "../../contract/decode-text.ts";
import type { Result } from "../../kernel/result.ts";
import { LONG_BODY_BYTES } from "../limits.ts";

export type Format = "json" | "protobuf";

export const CONTENT_TYPES: Readonly<Record<Format, string>> = {
  json: "application/json",
  protobuf: "application/x-protobuf",
};

/** As in Mesos, the content type must match exactly, without parameters. */
export function requestFormat(contentType: string): Format | null {
  if (contentType === CONTENT_TYPES.json) return "json";
  return contentType === CONTENT_TYPES.protobuf ? "protobuf" : null;
}

/** Prefers JSON over protobuf and ignores q-values. Returns null if the client accepts neither. */
export function negotiateFormat(accept: string | undefined): Format | null {
  if (accept === undefined) return "json";
  const ranges = accept.split(",").map((range) => (range.split(";", 1)[0] ?? "").trim());
  if (ranges.some(covers(CONTENT_TYPES.json))) return "json";
  return ranges.some(covers(CONTENT_TYPES.protobuf)) ? "protobuf" : null;
}

function covers(type: string): (range: string) => boolean {
  return (range) => range === type || range === "*/*" || range === "application/*";
}

/**
 * The error is the body of a 400 response.
 * @param forms collects the original encodings of the message types that it selects; protobuf only
 */
export function decode<Message>(
  type: MessageType<Message>,
  format: Format,
  bytes: Uint8Array,
  forms: EncodedBytesCollector | null = null,
): Result<Message, string> {
  return format === "json" ? decodeJson(type, decodeText(bytes)) : decodeProtobuf(type, bytes, forms);
}

export function encode<Message>(type: MessageType<Message>, format: Format, message: Message): Uint8Array {
  return format === "json" ? Buffer.from(encodeJson(type, message)) : encodeProtobuf(type, message);
}

/** Encodes a RecordIO record into one buffer, so that it becomes one HTTP chunk. */
export function encodeAsRecord<Message>(
  type: MessageType<Message>,
  format: Format,
  message: Message,
): Uint8Array {
  return format === "json"
    ? textRecord(encodeJson(type, message))
    : encodeRecord(encodeProtobuf(type, message));
}

/** Frames a message as a RecordIO record. The pieces of a long message are not copied, because they may be shared. */
export function toRecord(message: Chunks): Chunks {
  const length = totalLength(message);
  const record = [Buffer.from(`${length}\n`), ...message];
  return length < LONG_BODY_BYTES ? [Buffer.concat(record)] : record;
}

function textRecord(json: string): Uint8Array {
  const length = Buffer.byteLength(json);
  const head = `${length}\n`;
  const record = Buffer.allocUnsafe(head.length + length);
  record.write(head, 0, "latin1");
  record.write(json, head.length, "utf8");
  return record;
}
