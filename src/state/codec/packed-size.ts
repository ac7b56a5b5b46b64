// A cheap upper bound on a value's packed size, used to close a log entry before it grows too large. Strings count
// three bytes per UTF-16 code unit, the worst case in UTF-8.

/** The longest msgpack header (string, binary, array, map or record) and the longest number. */
const HEAD_BYTES_MAX = 9;
const CHARACTER_BYTES_MAX = 3;

/** @param value plain data without functions or cycles */
export function maxPackedBytes(value: unknown): number {
  if (typeof value === "string") return HEAD_BYTES_MAX + CHARACTER_BYTES_MAX * value.length;
  if (typeof value === "bigint") return HEAD_BYTES_MAX + value.toString(16).length;
  if (typeof value !== "object" || value === null) return HEAD_BYTES_MAX;
  if (value instanceof Uint8Array) return HEAD_BYTES_MAX + value.length;
  if (Array.isArray(value)) return maxListBytes(value);
  if (value instanceof Map) {
    return maxListBytes([...(value as ReadonlyMap<unknown, unknown>)].flat());
  }
  let bytes = HEAD_BYTES_MAX;
  for (const name in value) {
    bytes += HEAD_BYTES_MAX + CHARACTER_BYTES_MAX * name.length;
    bytes += maxPackedBytes((value as Readonly<Record<string, unknown>>)[name]);
  }
  return bytes;
}

function maxListBytes(items: readonly unknown[]): number {
  let bytes = HEAD_BYTES_MAX;
  for (const item of items) bytes += maxPackedBytes(item);
  return bytes;
}
