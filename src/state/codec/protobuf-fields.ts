// Encodes the fields that the master appends to an agent's status, which it never decodes.
import { utf8ToBytes } from "@noble/hashes/utils.js";
import { concatChunks } from "../checkpoint/concat.ts";

/** @param content a string, or the fields of a message */
export function delimitedField(tag: number, content: string | readonly Uint8Array[]): Uint8Array {
  const bytes = typeof content === "string" ? utf8ToBytes(content) : concatChunks(content);
  return concatChunks([Uint8Array.from([tag, ...varint(bytes.length)]), bytes]);
}

function varint(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...varint(value >>> 7)];
}
