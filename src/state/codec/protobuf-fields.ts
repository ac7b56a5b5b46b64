// Writes and reads single fields of an agent's status, which the state never decodes as a whole.
import { utf8ToBytes } from "@noble/hashes/utils.js";
import { concatChunks } from "../checkpoint/concat.ts";

/** The protobuf tags of TaskStatus.healthy (8), reason (10) and labels (12), Labels.labels (1), Label.key (1) and Label.value (2). */
export const STATUS_TAGS = {
  healthy: 0x40,
  reason: 0x50,
  labels: 0x62,
  label: 0x0a,
  key: 0x0a,
  value: 0x12,
} as const;

/** @param content a string, or the fields of a message */
export function delimitedField(tag: number, content: string | readonly Uint8Array[]): Uint8Array {
  const bytes = typeof content === "string" ? utf8ToBytes(content) : concatChunks(content);
  return concatChunks([Uint8Array.from([tag, ...varint(bytes.length)]), bytes]);
}

/** Returns the last value of each of the message's varint fields, by tag. */
export function varintFields(message: Uint8Array): ReadonlyMap<number, number> {
  const fields = new Map<number, number>();
  visitFields(message, (tag, value) => {
    if ((tag & 7) === 0) fields.set(tag, value);
  });
  return fields;
}

/** Returns each occurrence of a string or message field. */
export function delimitedFields(message: Uint8Array, wanted: number): readonly Uint8Array[] {
  const fields: Uint8Array[] = [];
  visitFields(message, (tag, length, offset) => {
    if (tag === wanted) fields.push(message.subarray(offset, offset + length));
  });
  return fields;
}

/** @param visit gets the value of a varint, or the length and the offset of any other field */
function visitFields(message: Uint8Array, visit: (tag: number, value: number, offset: number) => void): void {
  let offset = 0;
  const next = (): number => {
    for (let [value, factor] = [0, 1]; ; factor *= 0x80) {
      const byte = message[offset++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  };
  while (offset < message.length) {
    const tag = next();
    const wireType = tag & 7;
    if (wireType === 0) visit(tag, next(), offset);
    else {
      const length = wireType === 2 ? next() : wireType === 1 ? 8 : 4;
      visit(tag, length, offset);
      offset += length;
    }
  }
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
