// Checks in-memory field values against their types. The encoders throw InvariantError, because the messages that they
// encode come from our own code.
import { InvariantError } from "../../kernel/assert.ts";
import type { EnumType, FieldDescriptor, MessageDescriptor, ScalarKind } from "./schema.ts";

const INT32_MIN = -0x8000_0000;
const INT32_MAX = 0x7fff_ffff;
const UINT32_MAX = 0xffff_ffff;

const checks: Readonly<Record<ScalarKind, (value: unknown) => boolean>> = {
  double: (value) => typeof value === "number",
  int32: (value) => Number.isInteger(value) && isBetween(value as number, INT32_MIN, INT32_MAX),
  uint32: (value) => Number.isInteger(value) && isBetween(value as number, 0, UINT32_MAX),
  int64: (value) => Number.isSafeInteger(value),
  uint64: (value) => Number.isSafeInteger(value) && (value as number) >= 0,
  nanoseconds: (value) =>
    typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value),
  bool: (value) => typeof value === "boolean",
  string: (value) => typeof value === "string",
  bytes: (value) => value instanceof Uint8Array,
};

/** Whether the value has the scalar type and is within its range. */
export function isScalarOf(kind: ScalarKind, value: unknown): boolean {
  return checks[kind](value);
}

/** @throws InvariantError unless the value has the scalar type */
export function checkScalar(kind: ScalarKind, value: unknown): void {
  if (!checks[kind](value)) throw new InvariantError("invalid scalar value", { kind, value });
}

export function throwInvalidEnum(type: EnumType, value: unknown): never {
  throw new InvariantError("invalid enum value", { enum: type.name, value });
}

export function throwMissingField(type: MessageDescriptor, field: FieldDescriptor): never {
  throw new InvariantError("a required field is missing", { message: type.fullName, field: field.name });
}

function isBetween(value: number, low: number, high: number): boolean {
  return value >= low && value <= high;
}
