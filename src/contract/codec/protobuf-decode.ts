// Decodes protobuf. As the encoding specifies, unknown fields, unknown enum values and fields with the wrong wire type
// are skipped, and repeated occurrences of a message field are merged.
import protobuf from "protobufjs/minimal.js";
import { assertDefined } from "../../kernel/assert.ts";
import type { EncodedMessage } from "../../kernel/encoded-message.ts";
import { PROTOBUF_DEPTH_MAX } from "../limits.ts";
import { missingFields } from "./missing-fields.ts";
import { RepeatedParts } from "./repeated-parts.ts";
import type { FieldDescriptor, MessageDescriptor, ScalarKind, UntypedMessage } from "./schema.ts";
import { emptyMapValue, setField, setOwn } from "./set-field.ts";
import { fail } from "./wire-error.ts";

const VARINT = 0;
const EIGHT_BYTES = 1;
const LENGTH_DELIMITED = 2;
/** From this length on, protobufjs returns a rope, which V8 must copy before it can compare or hash the string. */
const NATIVE_STRING_BYTES_MIN = 13;

/** Collects the original bytes of the nested messages of one type, for callers that forward them unchanged. */
export interface EncodedBytesCollector {
  readonly messageType: MessageDescriptor;
  /**
   * Keyed by decoded message; null while empty. Covers only items of repeated fields, since other fields may be split.
   */
  bytesByMessage: Map<object, EncodedMessage> | null;
}

class Reader extends protobuf.Reader {
  readonly collector: EncodedBytesCollector | null;
  /** The nested messages of the collected items, which share the equal ones. */
  readonly parts: RepeatedParts | null;
  /** The latest collected item, if `parts` is set. */
  item: UntypedMessage | null = null;
  /** An occurrence of a message lacked a required field. Another occurrence may have it. */
  mayLackFields = false;
  private readonly source: Buffer;

  constructor(bytes: Uint8Array, collector: EncodedBytesCollector | null, sharesParts: boolean) {
    super(bytes);
    this.parts = sharesParts ? new RepeatedParts(bytes) : null;
    this.collector = collector;
    this.source = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  override string(): string {
    const from = this.pos;
    const end = nestedEnd(this);
    const start = this.pos;
    const isLong = end - start >= NATIVE_STRING_BYTES_MIN;
    this.pos = isLong ? end : from;
    return isLong ? this.source.toString("utf8", start, end) : super.string();
  }

  encoded(from: number, end: number): EncodedMessage {
    return this.source.toString("latin1", from, end) as EncodedMessage;
  }
}

/** @throws WireError, or the reader's Error, if the bytes are malformed or a required field is missing */
export function readProtobuf(
  type: MessageDescriptor,
  bytes: Uint8Array,
  collector: EncodedBytesCollector | null = null,
): UntypedMessage {
  const plain = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  try {
    return readMessage(new Reader(plain, collector, collector !== null), type);
  } catch (error) {
    if (!(error instanceof SharedPartChanges)) throw error;
    return readMessage(new Reader(plain, collector, false), type);
  }
}

/** A second occurrence would be merged into a message that items may share. Encoders do not split messages. */
class SharedPartChanges extends Error {}

function readMessage(reader: Reader, type: MessageDescriptor): UntypedMessage {
  const message: UntypedMessage = {};
  readFields(reader, reader.len, type, message, 0);
  if (reader.mayLackFields && missingFields(type, message).length > 0) fail("a required field is missing");
  return message;
}

function readFields(
  reader: Reader,
  end: number,
  type: MessageDescriptor,
  message: UntypedMessage,
  depth: number,
): void {
  if (depth > PROTOBUF_DEPTH_MAX) fail("messages are nested too deeply");
  let requiredBits = 0;
  while (reader.pos < end) {
    const tag = reader.tag();
    const field = type.byNumber[tag >>> 3];
    const known = field !== undefined && readField(reader, tag & 7, field, message, depth);
    if (known) requiredBits |= field.requiredBit;
    else reader.skipType(tag & 7, depth, tag >>> 3);
  }
  if (requiredBits !== type.requiredBits) reader.mayLackFields = true;
  if (reader.pos !== end) fail("a field extends past the end of its message");
}

/** Reads the field's value into the message; false if the wire type is not the field's. */
function readField(
  reader: Reader,
  wireType: number,
  field: FieldDescriptor,
  message: UntypedMessage,
  depth: number,
): boolean {
  if (field.label === "map") return readMapEntry(reader, wireType, field, message, depth);
  if (field.type.kind === "message") {
    if (wireType !== LENGTH_DELIMITED) return false;
    readNested(reader, field, field.type.message, message, depth);
    return true;
  }
  const expected = field.type.kind === "enum" ? VARINT : wireTypeOf(field.type.scalar);
  if (wireType === expected) setField(message, field, readValue(reader, field));
  else if (wireType === LENGTH_DELIMITED && field.label === "repeated") readPacked(reader, field, message);
  else return false;
  return true;
}

function readNested(
  reader: Reader,
  field: FieldDescriptor,
  type: MessageDescriptor,
  message: UntypedMessage,
  depth: number,
): void {
  const end = nestedEnd(reader);
  const existing =
    field.label === "repeated" ? undefined : (message[field.name] as UntypedMessage | undefined);
  if (message === reader.item) {
    if (existing !== undefined) throw new SharedPartChanges();
    setField(message, field, readPart(reader, end, field, type, depth + 1));
    return;
  }
  const nested = existing ?? {};
  if (existing === undefined) setField(message, field, nested);
  if (reader.collector?.messageType === type && field.label === "repeated") {
    reader.collector.bytesByMessage ??= new Map();
    reader.collector.bytesByMessage.set(nested, reader.encoded(reader.pos, end));
    reader.parts?.startItem();
    if (reader.parts !== null) reader.item = nested;
  }
  readFields(reader, end, type, nested, depth + 1);
}

function readPart(
  reader: Reader,
  end: number,
  field: FieldDescriptor,
  type: MessageDescriptor,
  depth: number,
): UntypedMessage {
  const from = reader.pos;
  const known = reader.parts?.take(field, from, end);
  if (known !== undefined) {
    reader.pos = end;
    return known;
  }
  const message: UntypedMessage = {};
  readFields(reader, end, type, message, depth);
  reader.parts?.add({ field, from, end, message });
  return message;
}

function nestedEnd(reader: Reader): number {
  const length = reader.size();
  const end = reader.pos + length;
  if (end > reader.len) fail("a length extends past the end of the input");
  return end;
}

function readPacked(reader: Reader, field: FieldDescriptor, message: UntypedMessage): void {
  const end = nestedEnd(reader);
  while (reader.pos < end) setField(message, field, readValue(reader, field));
  if (reader.pos !== end) fail("a packed field does not match its length");
}

/** Returns undefined for an unknown enum number. */
function readValue(reader: Reader, field: FieldDescriptor): unknown {
  const { type } = field;
  if (type.kind === "scalar") return readScalar(reader, type.scalar);
  const name = type.kind === "enum" ? type.enum.names.get(reader.int32()) : undefined;
  if (name === undefined) reader.mayLackFields = true;
  return name;
}

function wireTypeOf(kind: ScalarKind): number {
  if (kind === "string" || kind === "bytes") return LENGTH_DELIMITED;
  return kind === "double" ? EIGHT_BYTES : VARINT;
}

function readScalar(reader: Reader, kind: ScalarKind): unknown {
  switch (kind) {
    case "string":
      return reader.string();
    case "double":
      return reader.double();
    case "bool":
      return reader.bool();
    case "bytes":
      return reader.bytes().slice();
    case "int32":
      return reader.int32();
    case "uint32":
      return reader.uint32();
    case "int64":
      return safeInteger(reader.int64());
    case "uint64":
      return safeInteger(reader.uint64());
    case "nanoseconds":
      return bigInteger(reader.int64());
  }
}

/** An entry is a message of its own with the key as field 1 and the value as field 2; both have defaults. */
function readMapEntry(
  reader: Reader,
  wireType: number,
  field: FieldDescriptor,
  message: UntypedMessage,
  depth: number,
): boolean {
  if (wireType !== LENGTH_DELIMITED) return false;
  const end = nestedEnd(reader);
  const entry: UntypedMessage = {};
  readFields(reader, end, assertDefined(field.entry, "map entry"), entry, depth + 1);
  const map = (message[field.name] ?? {}) as UntypedMessage;
  message[field.name] = map;
  if (entry.value === undefined) reader.mayLackFields = true;
  const value = entry.value ?? emptyMapValue(field);
  setOwn(map, typeof entry.key === "string" ? entry.key : "", value);
  return true;
}

interface Long {
  readonly low: number;
  readonly high: number;
  readonly unsigned: boolean;
}

function safeInteger(long: Long | number): number {
  if (typeof long === "number") return long;
  const high = long.unsigned ? long.high >>> 0 : long.high;
  const value = high * 0x1_0000_0000 + (long.low >>> 0);
  if (!Number.isSafeInteger(value)) fail("a 64-bit integer exceeds 2^53 - 1");
  return value;
}

function bigInteger(long: Long | number): bigint {
  if (typeof long === "number") return BigInt(long);
  return (BigInt(long.high) << 32n) | BigInt(long.low >>> 0);
}
