// Converts a parsed JSON value to a message, as leniently as Mesos: unknown fields are ignored, null means unset,
// numbers and booleans may be strings, a single value may stand for a list, and unknown values of optional enums are
// dropped. The error texts are Mesos'. Required fields are checked in missing-fields.ts.
import { assertDefined } from "../../kernel/assert.ts";
import { isObject } from "../../kernel/is-object.ts";
import { ERROR_EXCERPT_CHARS_MAX } from "../limits.ts";
import { type JsonValue, parseJson } from "./json-parse.ts";
import { isScalarOf } from "./scalar-check.ts";
import type { EnumType, FieldDescriptor, MessageDescriptor, ScalarKind, UntypedMessage } from "./schema.ts";
import { emptyMapValue, setField, setOwn } from "./set-field.ts";
import { fail, WireError } from "./wire-error.ts";

const SURROGATE = /[\ud800-\udfff]/;
type JsonObject = { readonly [key: string]: JsonValue };

/** @throws WireError if the value does not match the type */
export function messageFromJson(type: MessageDescriptor, value: JsonValue): UntypedMessage {
  if (!isObject(value)) fail("Expecting a JSON object");
  const message: UntypedMessage = {};
  readObject(type, value, message);
  return message;
}

function readObject(type: MessageDescriptor, object: JsonObject, message: UntypedMessage): void {
  for (const name of Object.keys(object)) {
    const field = type.byName.get(name);
    if (field !== undefined) readField(field, object[name] as JsonValue, message);
  }
}

function readField(field: FieldDescriptor, value: JsonValue, message: UntypedMessage): void {
  if (value === null) return;
  if (Array.isArray(value)) {
    if (field.label !== "repeated") fail(`Not expecting a JSON array for field '${field.name}'`);
    for (const item of value) readField(field, item, message);
  } else if (field.label === "map") {
    readMap(field, value, message);
  } else {
    setField(message, field, readValue(field, value));
  }
}

/** An error in a map value names the field `value`, as in protobuf's map entry. */
function readMap(field: FieldDescriptor, value: JsonValue, message: UntypedMessage): void {
  if (!isObject(value)) fail(notExpecting(value, field));
  const valueField = assertDefined(field.entry?.byName.get("value"), "map entry value");
  const map: UntypedMessage = {};
  for (const key of Object.keys(value)) {
    const entry: UntypedMessage = {};
    readField(valueField, value[key] as JsonValue, entry);
    setOwn(map, wellFormed(key), entry.value ?? emptyMapValue(field));
  }
  if (Object.keys(map).length > 0) message[field.name] = map;
}

/** Returns undefined for an unknown value of an optional enum. */
function readValue(field: FieldDescriptor, value: JsonValue): unknown {
  const { type } = field;
  if (type.kind === "message") {
    return isObject(value) ? messageFromJson(type.message, value) : fail(notExpecting(value, field));
  }
  if (isObject(value)) return fail(notExpecting(value, field));
  return type.kind === "enum"
    ? readEnum(type.enum, field, value)
    : scalarReaders[type.scalar](field, value, type.scalar);
}

/**
 * JSON can encode a lone surrogate, but UTF-8 cannot. Such a string would change when written to the log, and so differ
 * between members.
 */
function wellFormed(text: string): string {
  return SURROGATE.test(text) ? Buffer.from(text, "utf8").toString("utf8") : text;
}

function readEnum(type: EnumType, field: FieldDescriptor, value: JsonValue): string | undefined {
  if (typeof value !== "string") return fail(notExpecting(value, field));
  if (type.numbers[value] !== undefined) return value;
  return field.label === "required" ? fail(`Failed to find enum for '${excerpt(value)}'`) : undefined;
}

type ScalarReader = (field: FieldDescriptor, value: JsonValue, kind: ScalarKind) => unknown;

const scalarReaders: Readonly<Record<ScalarKind, ScalarReader>> = {
  double: readDouble,
  int32: readInteger,
  uint32: readInteger,
  int64: readInteger,
  uint64: readInteger,
  nanoseconds: readInteger,
  bool: readBoolean,
  string: (field, value) =>
    typeof value === "string" ? wellFormed(value) : fail(notExpecting(value, field)),
  bytes: readBytes,
};

function readDouble(field: FieldDescriptor, value: JsonValue): number {
  if (value === "Infinity") return Number.POSITIVE_INFINITY;
  if (value === "-Infinity") return Number.NEGATIVE_INFINITY;
  const number = Number(readNumber(field, value));
  return Number.isFinite(number) ? number : fail("Value out of range");
}

/** Truncates fractions, as Mesos does, and rejects values outside the type's range. */
function readInteger(field: FieldDescriptor, value: JsonValue, kind: ScalarKind): number | bigint {
  const number = readNumber(field, value);
  const whole = typeof number === "bigint" ? number : Math.trunc(number) + 0;
  if (typeof whole === "number" && !Number.isFinite(whole)) fail("Value out of range");
  const fitted = kind === "nanoseconds" ? BigInt(whole) : Number(whole);
  return isScalarOf(kind, fitted) ? fitted : fail("Value out of range");
}

function readNumber(field: FieldDescriptor, value: JsonValue): number | bigint {
  if (typeof value === "number" || typeof value === "bigint") return value;
  if (typeof value !== "string") return fail(notExpecting(value, field));
  const parsed = parseQuoted(field, value, "number");
  return typeof parsed === "number" || typeof parsed === "bigint"
    ? parsed
    : wrongType(field, value, "number");
}

function readBoolean(field: FieldDescriptor, value: JsonValue): boolean {
  if (typeof value === "boolean") return value;
  if (typeof value !== "string") return fail(notExpecting(value, field));
  const parsed = parseQuoted(field, value, "boolean");
  return typeof parsed === "boolean" ? parsed : wrongType(field, value, "boolean");
}

function parseQuoted(field: FieldDescriptor, text: string, expectedType: string): JsonValue {
  try {
    return parseJson(text);
  } catch (error) {
    if (error instanceof WireError) return fail(`${notParsed(field, text, expectedType)}: ${error.message}`);
    throw error;
  }
}

function wrongType(field: FieldDescriptor, text: string, expectedType: string): never {
  return fail(`${notParsed(field, text, expectedType)}: Unexpected JSON type parsed`);
}

function notParsed(field: FieldDescriptor, text: string, expectedType: string): string {
  return `Failed to parse '${excerpt(text)}' as a JSON ${expectedType} for field '${field.name}'`;
}

/** Decodes base64: whitespace is skipped, padding is optional, and the first padding character ends the input. */
function readBytes(field: FieldDescriptor, value: JsonValue): Uint8Array {
  if (typeof value !== "string") return fail(notExpecting(value, field));
  const padding = value.indexOf("=");
  const text = padding === -1 ? value : value.slice(0, padding);
  const invalidChar = /[^A-Za-z0-9+/\s]/u.exec(text)?.[0];
  if (invalidChar !== undefined) {
    fail(`Failed to base64 decode bytes field '${field.name}': Invalid character '${invalidChar}'`);
  }
  return new Uint8Array(Buffer.from(text, "base64"));
}

function notExpecting(value: JsonValue, field: FieldDescriptor): string {
  return `Not expecting a JSON ${jsonTypeOf(value)} for field '${field.name}'`;
}

function jsonTypeOf(value: JsonValue): string {
  if (Array.isArray(value)) return "array";
  return typeof value === "bigint" ? "number" : typeof value;
}

function excerpt(text: string): string {
  return text.slice(0, ERROR_EXCERPT_CHARS_MAX);
}
