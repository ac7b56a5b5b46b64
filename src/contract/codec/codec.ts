// Encodes and decodes messages in the two encodings of the Mesos v1 APIs. Invalid input returns an error whose text is
// the body of Mesos' 400 response. Encoding a message that does not match its type throws an InvariantError.
import { InvariantError } from "../../kernel/assert.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import type { MessageInit } from "../message-init.ts";
import { completeAsJson } from "./as-json.ts";
import { messageFromJson } from "./json-decode.ts";
import { writeJson } from "./json-encode.ts";
import { parseJson } from "./json-parse.ts";
import { missingFields } from "./missing-fields.ts";
import { type EncodedBytesCollector, readProtobuf } from "./protobuf-decode.ts";
import { writeProtobuf } from "./protobuf-encode.ts";
import type { MessageDescriptor, MessageType, UntypedMessage } from "./schema.ts";
import { WireError } from "./wire-error.ts";

export type { EncodedBytesCollector };

/** Protobuf bytes, fields in ascending order of their numbers. */
export function encodeProtobuf<Message>(type: MessageType<Message>, message: Message): Uint8Array {
  return writeProtobuf(type, message as UntypedMessage);
}

/** Protobuf that decodes to the same message as the result of `encodeJson`, which has the defaults of unset fields. */
export function encodeProtobufWithDefaults<Message>(
  type: MessageType<Message>,
  message: Message | MessageInit<Message>,
): Uint8Array {
  return writeProtobuf(type, message as UntypedMessage, true);
}

/** Gives the same message as `decodeJson` would for the result of `encodeJson`. */
export function decodeProtobufWithDefaults<Message>(
  type: MessageType<Message>,
  bytes: Uint8Array,
): Result<Message, string> {
  const decoded = decodeProtobuf(type, bytes);
  if (decoded.ok) completeAsJson(type, decoded.value as UntypedMessage);
  return decoded;
}

/**
 * The error is `Failed to parse body into Call protobuf`, with the message type's name.
 * @param forms collects the encoded bytes of nested messages of one type
 */
export function decodeProtobuf<Message>(
  type: MessageType<Message>,
  bytes: Uint8Array,
  collector: EncodedBytesCollector | null = null,
): Result<Message, string> {
  const read = attempt(() => readProtobuf(type, bytes, collector));
  if (!read.ok) {
    return err(`Failed to parse body into ${shortName(type)} protobuf`);
  }
  return ok(read.value as Message);
}

/** JSON text as Mesos writes it. */
export function encodeJson<Message>(
  type: MessageType<Message>,
  message: Message | MessageInit<Message>,
): string {
  return writeJson(type, message as UntypedMessage);
}

/**
 * The error is `Failed to parse body into JSON: …` for invalid JSON, and `Failed to convert JSON into Call protobuf:
 * …`, with the message type's name, for JSON that does not match the type.
 */
export function decodeJson<Message>(type: MessageType<Message>, text: string): Result<Message, string> {
  const parsed = attempt(() => parseJson(text));
  if (!parsed.ok) return err(`Failed to parse body into JSON: ${parsed.error}`);
  const converted = attempt(() => messageFromJson(type, parsed.value));
  if (!converted.ok)
    return err(`Failed to convert JSON into ${shortName(type)} protobuf: ${converted.error}`);
  const missing = missingFields(type, converted.value);
  if (missing.length > 0) {
    return err(
      `Failed to convert JSON into ${shortName(type)} protobuf: Missing required fields: ${missing.join(", ")}`,
    );
  }
  return ok(converted.value as Message);
}

/** Returns `Call` for `mesos.v1.scheduler.Call`. */
function shortName(type: MessageDescriptor): string {
  return type.fullName.slice(type.fullName.lastIndexOf(".") + 1);
}

/** Converts errors caused by invalid input to a Result. Rethrows errors that indicate a bug. */
function attempt<Value>(read: () => Value): Result<Value, string> {
  try {
    return ok(read());
  } catch (error) {
    if (error instanceof WireError || error instanceof RangeError) return err(error.message);
    if (error instanceof InvariantError || error instanceof TypeError) throw error;
    if (error instanceof Error) return err(error.message);
    throw error;
  }
}
