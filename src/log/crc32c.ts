// CRC-32C (Castagnoli polynomial 0x1EDC6F41, reflected 0x82F63B78), using slicing-by-16 (Kounavis and Berry, 2005).
// Detects all one- and two-bit errors and all bursts of up to 32 bits in a record. It does not protect against
// tampering.

const REFLECTED_POLYNOMIAL = 0x82f63b78;
const SLICES = 16;
const TABLES = makeTables();
const [t0, t1, t2, t3, t4, t5, t6, t7] = eightTables(0);
const [t8, t9, t10, t11, t12, t13, t14, t15] = eightTables(8);

/**
 * Returns the checksum of bytes[start, end), in [0, 2^32). Pass the checksum of the preceding bytes as `seed` to
 * continue it.
 */
export function crc32c(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  let crc = ~seed;
  let i = start;
  if (end - start >= SLICES) {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (; i + SLICES <= end; i += SLICES) {
      const first = firstHalf(crc ^ view.getInt32(i, true), view.getInt32(i + 4, true));
      crc = first ^ secondHalf(view.getInt32(i + 8, true), view.getInt32(i + 12, true));
    }
  }
  for (; i < end; i++) crc = (t0[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return ~crc >>> 0;
}

function firstHalf(a: number, b: number): number {
  return (
    (t15[a & 0xff] as number) ^
    (t14[(a >>> 8) & 0xff] as number) ^
    (t13[(a >>> 16) & 0xff] as number) ^
    (t12[a >>> 24] as number) ^
    (t11[b & 0xff] as number) ^
    (t10[(b >>> 8) & 0xff] as number) ^
    (t9[(b >>> 16) & 0xff] as number) ^
    (t8[b >>> 24] as number)
  );
}

function secondHalf(c: number, d: number): number {
  return (
    (t7[c & 0xff] as number) ^
    (t6[(c >>> 8) & 0xff] as number) ^
    (t5[(c >>> 16) & 0xff] as number) ^
    (t4[c >>> 24] as number) ^
    (t3[d & 0xff] as number) ^
    (t2[(d >>> 8) & 0xff] as number) ^
    (t1[(d >>> 16) & 0xff] as number) ^
    (t0[d >>> 24] as number)
  );
}

/** Table k gives the effect of a byte that is followed by k zero bytes. */
function makeTables(): Int32Array {
  const all = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ REFLECTED_POLYNOMIAL : crc >>> 1;
    all[byte] = crc;
  }
  for (let i = 256; i < all.length; i++) {
    const before = all[i - 256] as number;
    all[i] = (all[before & 0xff] as number) ^ (before >>> 8);
  }
  return all;
}

type Tables = readonly [
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
];

/** Returns eight separate tables, because indexing them is faster than indexing one table with offsets. */
function eightTables(first: number): Tables {
  const table = (slice: number) => TABLES.subarray(slice * 256, slice * 256 + 256);
  return [
    table(first),
    table(first + 1),
    table(first + 2),
    table(first + 3),
    table(first + 4),
    table(first + 5),
    table(first + 6),
    table(first + 7),
  ];
}
