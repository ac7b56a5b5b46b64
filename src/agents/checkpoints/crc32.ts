// CRC-32 (IEEE 802.3, reflected), as in zlib. Uses Node's native implementation if available, which is ten times
// faster.
import * as zlib from "node:zlib";

const table = Uint32Array.from({ length: 256 }, (_unused, index) => {
  let value = index;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
  return value >>> 0;
});

export const crc32: (bytes: Uint8Array) => number =
  "crc32" in zlib ? (bytes) => zlib.crc32(bytes) : tableCrc32;

/** The fallback for older Node versions. */
export function tableCrc32(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (let i = 0; i < bytes.length; i++) {
    crc = (crc >>> 8) ^ (table[(crc ^ (bytes[i] as number)) & 0xff] as number);
  }
  return (crc ^ 0xffffffff) >>> 0;
}
