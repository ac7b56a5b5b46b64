// Writes and reads single fields of an agent's status, which the state never decodes as a whole.
import { utf8ToBytes } from "@noble/hashes/utils.js";
import { concatChunks } from "../checkpoint/concat.ts";

/** @param content a string, or the fields of a message */
export function delimitedField(tag: number, content: string | readonly Uint8Array[]): Uint8Array {
  const bytes = typeof content === "string" ? utf8ToBytes(content) : concatChunks(content);
  return concatChunks([Uint8Array.from([tag, ...varint(bytes.length)]), bytes]);
}

/** Returns the last value of each of the message's varint fields, by tag. */
export function varintFields(message: Uint8Array): ReadonlyMap<number, number> {
  let offset = 0;
  const next = (): number => {
    for (let [value, factor] = [0, 1]; ; factor *= 0x80) {
      const byte = message[offset++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  };
  const fields = new Map<number, number>();
  while (offset < message.length) {
    const tag = next();
    const wireType = tag & 7;
    if (wireType === 0) fields.set(tag, next());
    else {
      const length = wireType === 2 ? next() : wireType === 1 ? 8 : 4;
      offset += length;
    }
  }
  return fields;
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
