// Scans protobuf bytes in place, without decoding them, to locate fields and to check that the bytes are canonical
// (what our encoder would write). Stricter than the decoder: unknown fields are not canonical.
import { isUtf8 } from "node:buffer";
import { PROTOBUF_DEPTH_MAX } from "../limits.ts";
import type { FieldDescriptor, MessageDescriptor, ScalarKind } from "./schema.ts";

export const VARINT = 0;
export const EIGHT_BYTES = 1;
export const LENGTH_DELIMITED = 2;

/** The longest varint that is read. It covers integers below 2^49; longer ones count as not canonical. */
const VARINT_BYTES_MAX = 7;
const INT32_MAX = 0x7fff_ffff;
const UINT32_MAX = 0xffff_ffff;
const FIELD_NUMBER_BITS = 32;

const scalarWireTypes: Readonly<Record<ScalarKind, number>> = {
  double: EIGHT_BYTES,
  int32: VARINT,
  uint32: VARINT,
  int64: VARINT,
  uint64: VARINT,
  nanoseconds: VARINT,
  bool: VARINT,
  string: LENGTH_DELIMITED,
  bytes: LENGTH_DELIMITED,
};
const scalarsMax: Readonly<Record<ScalarKind, number>> = {
  double: 0,
  int32: INT32_MAX,
  uint32: UINT32_MAX,
  int64: Number.MAX_SAFE_INTEGER,
  uint64: Number.MAX_SAFE_INTEGER,
  nanoseconds: Number.MAX_SAFE_INTEGER,
  bool: 1,
  string: 0,
  bytes: 0,
};

/**
 * A cursor over the bytes. Past the end, or at a varint that is too long or not minimal, `ok` becomes false and reads
 * return 0.
 */
export class ProtobufScan {
  readonly bytes: Uint8Array;
  at: number;
  ok = true;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  varint(): number {
    let value = 0;
    let unit = 1;
    for (let i = 0; i < VARINT_BYTES_MAX; i++) {
      const byte = this.bytes[this.at];
      if (byte === undefined) break;
      this.at++;
      if (byte < 0x80) {
        if (byte === 0 && i > 0) break;
        return value + byte * unit;
      }
      value += (byte & 0x7f) * unit;
      unit *= 0x80;
    }
    this.ok = false;
    return 0;
  }

  /** Skips a value. Groups are not supported. */
  skip(wireType: number): void {
    if (wireType === LENGTH_DELIMITED) this.forward(this.varint());
    else if (wireType === EIGHT_BYTES) this.forward(8);
    else if (wireType === VARINT) this.varint();
    else this.ok = false;
  }

  private forward(bytes: number): void {
    if (this.at + bytes > this.bytes.length) this.ok = false;
    else this.at += bytes;
  }
}

/** Whether the bytes are a canonical message of the type with all required fields, including in nested messages. */
export function isCanonical(type: MessageDescriptor, bytes: Uint8Array): boolean {
  return isMessage(new ProtobufScan(bytes), bytes.length, type, 0);
}

/** Fields must be in ascending order, and only repeated fields may occur more than once. */
function isMessage(scan: ProtobufScan, end: number, type: MessageDescriptor, depth: number): boolean {
  if (depth > PROTOBUF_DEPTH_MAX) return false;
  let last = 0;
  let required = 0;
  while (scan.at < end) {
    const tag = scan.varint();
    const number = tag >>> 3;
    const field = type.byNumber[number];
    if (!scan.ok || tag > UINT32_MAX || field === undefined || number < last) return false;
    if (number === last && field.label !== "repeated") return false;
    if (!isField(scan, end, tag & 7, field, depth)) return false;
    if (field.label === "required" && number < FIELD_NUMBER_BITS) required |= 1 << number;
    last = number;
  }
  return scan.ok && scan.at === end && (!type.hasRequired || hasRequired(type, required));
}

function hasRequired(type: MessageDescriptor, seen: number): boolean {
  for (const { label, number } of type.fields) {
    if (label === "required" && (seen & (1 << number)) === 0) return false;
  }
  return true;
}

/** Maps count as not canonical and are left to the decoder. */
function isField(
  scan: ProtobufScan,
  end: number,
  wireType: number,
  { label, type }: FieldDescriptor,
  depth: number,
): boolean {
  if (label === "map") return false;
  if (type.kind === "enum") return wireType === VARINT && type.enum.names.has(scan.varint());
  if (type.kind === "message") {
    if (wireType !== LENGTH_DELIMITED) return false;
    const nestedEnd = scan.varint() + scan.at;
    return nestedEnd <= end && isMessage(scan, nestedEnd, type.message, depth + 1);
  }
  if (wireType !== scalarWireTypes[type.scalar]) return false;
  if (type.scalar === "string") return isUtf8String(scan, end);
  return isScalar(scan, end, wireType, scalarsMax[type.scalar]);
}

/** Our decoder replaces invalid UTF-8, but other decoders reject the message. */
function isUtf8String(scan: ProtobufScan, end: number): boolean {
  const textEnd = scan.varint() + scan.at;
  if (!scan.ok || textEnd > end) return false;
  const start = scan.at;
  scan.at = textEnd;
  for (let at = start; at < textEnd; at++) {
    if ((scan.bytes[at] as number) >= 0x80) return isUtf8(scan.bytes.subarray(at, textEnd));
  }
  return true;
}

function isScalar(scan: ProtobufScan, end: number, wireType: number, max: number): boolean {
  if (wireType === VARINT) return scan.varint() <= max && scan.ok;
  scan.skip(wireType);
  return scan.ok && scan.at <= end;
}
