// Encodes a message as protobuf, with fields in ascending order. A message that does not match its type is a programmer
// error.
import { assertDefined } from "../../kernel/assert.ts";
import { ProtobufWriter } from "./protobuf-writer.ts";
import { checkScalar, throwInvalidEnum, throwMissingField } from "./scalar-check.ts";
import type { FieldDescriptor, FieldType, MessageDescriptor, ScalarKind, UntypedMessage } from "./schema.ts";

/** @throws InvariantError if the message does not match the type */
export function writeProtobuf(
  type: MessageDescriptor,
  message: UntypedMessage,
  writesDefaults = false,
): Uint8Array {
  const writer = new ProtobufWriter(writesDefaults);
  writeFields(writer, type, message);
  return writer.finish();
}

/** Encodes one field with its tag, or all items of a repeated field. Empty if the value is undefined. */
export function writeProtobufField(field: FieldDescriptor, value: unknown): Uint8Array {
  const writer = new ProtobufWriter();
  if (value !== undefined) writeField(writer, field, value);
  return writer.finish();
}

/** Encodes the tag and length that precede a nested message. */
export function protobufFieldHead(field: FieldDescriptor, byteLength: number): Uint8Array {
  const writer = new ProtobufWriter();
  writer.uint((field.number << 3) | 2);
  writer.uint(byteLength);
  return writer.finish();
}

function writeFields(writer: ProtobufWriter, type: MessageDescriptor, message: UntypedMessage): void {
  for (const field of type.fields) {
    const value = writer.writesDefaults ? (message[field.name] ?? field.jsonDefault) : message[field.name];
    if (value !== undefined) writeField(writer, field, value);
    else if (field.label === "required") throwMissingField(type, field);
  }
}

function writeField(writer: ProtobufWriter, field: FieldDescriptor, value: unknown): void {
  if (field.label === "map") {
    for (const [key, item] of Object.entries(value as UntypedMessage))
      writeMapEntry(writer, field, key, item);
  } else if (field.label === "repeated") {
    for (const item of value as readonly unknown[]) writeValue(writer, field.number, field.type, item);
  } else {
    writeValue(writer, field.number, field.type, value);
  }
}

function writeMapEntry(writer: ProtobufWriter, field: FieldDescriptor, key: string, value: unknown): void {
  writer.uint((field.number << 3) | 2);
  const lengthAt = writer.beginMessage();
  writeFields(writer, assertDefined(field.entry, "map entry", { field: field.name }), { key, value });
  writer.endMessage(lengthAt);
}

function writeValue(writer: ProtobufWriter, number: number, type: FieldType, value: unknown): void {
  if (type.kind === "message") {
    writer.uint((number << 3) | 2);
    const lengthAt = writer.beginMessage();
    writeFields(writer, type.message, value as UntypedMessage);
    writer.endMessage(lengthAt);
  } else if (type.kind === "enum") {
    const code = type.enum.numbers[value as string] ?? throwInvalidEnum(type.enum, value);
    writer.uint(number << 3);
    writer.int(code);
  } else {
    checkScalar(type.scalar, value);
    writers[type.scalar](writer, number << 3, value);
  }
}

type ScalarWriter = (writer: ProtobufWriter, tag: number, value: unknown) => void;

/** @param wireType 0 varint, 1 fixed 64-bit, 2 length-delimited */
function scalar<Value>(
  wireType: 0 | 1 | 2,
  write: (writer: ProtobufWriter, value: Value) => void,
): ScalarWriter {
  return (writer, tag, value) => {
    writer.uint(tag | wireType);
    write(writer, value as Value);
  };
}

const writers: Readonly<Record<ScalarKind, ScalarWriter>> = {
  double: scalar<number>(1, (writer, value) => writer.double(value)),
  int32: scalar<number>(0, (writer, value) => writer.int(value)),
  uint32: scalar<number>(0, (writer, value) => writer.uint(value)),
  int64: scalar<number>(0, (writer, value) => writer.int(value)),
  uint64: scalar<number>(0, (writer, value) => writer.uint(value)),
  nanoseconds: scalar<bigint | number>(0, (writer, value) => writer.bigInt(BigInt(value))),
  bool: scalar<boolean>(0, (writer, value) => writer.uint(value ? 1 : 0)),
  string: scalar<string>(2, (writer, value) => writer.text(value)),
  bytes: scalar<Uint8Array>(2, (writer, value) => writer.bytes(value)),
};
