// Classifies an invalid tail of the newest segment. A torn write was never acknowledged and may be truncated.
// Corruption of durable data must not be (see etcd#5230, #11488, #14093).
//
// The classification rests on three facts. A batch is written only after the previous one was synced, so a later batch
// proves durability. A torn write leaves each sector either written or unchanged, and an unchanged sector is zero or
// beyond the end of the file. A batch header records how many of its sectors were written as zeros.
import {
  alignToSector,
  countZeroSectors,
  decodeBatchHeader,
  isZero,
  SECTOR_BYTES,
  viewOf,
} from "../wal/format.ts";
import type { ScanEnd } from "../wal/segment-scan.ts";

export type TailStatus =
  | { readonly kind: "zeros" }
  | { readonly kind: "cut"; readonly why: string }
  | { readonly kind: "damage"; readonly why: string };

/** @param end a scan of the newest segment that stopped before the end of the file */
export function classifyTail(bytes: Uint8Array, sequence: number, end: ScanEnd): TailStatus {
  const why = end.stop?.why ?? "no stop";
  const header = end.stop?.header;
  if (header !== undefined && (header.sequence !== sequence || header.offset !== end.offset))
    return corruption("a batch is at the wrong offset or in the wrong segment");
  if (header !== undefined && header.chain !== end.chain) return corruption(why);
  const batchEnd = end.offset + (header?.bytes ?? SECTOR_BYTES);
  const laterOffset = findLaterBatch(bytes, sequence, alignToSector(batchEnd));
  if (laterOffset !== undefined)
    return corruption(`${why}, but a batch at byte ${laterOffset} proves that it was durable`);
  if (header !== undefined) return classifyBatch(bytes, end.offset, batchEnd, header.zeroSectors, why);
  return classifyHeaderless(bytes, end.offset);
}

/** With a valid header, a torn write shows as extra zero sectors or as a file that is too short. */
function classifyBatch(
  bytes: Uint8Array,
  offset: number,
  end: number,
  zeroSectors: number,
  why: string,
): TailStatus {
  if (end > bytes.length) return tornWrite("the file ends within its last batch");
  const found = countZeroSectors(bytes, offset + SECTOR_BYTES, Math.min(alignToSector(end), bytes.length));
  if (found > zeroSectors) return tornWrite("sectors of the last batch were not written");
  return corruption(`${why}, though every sector of the batch was written`);
}

/** An invalid header occupies one sector, so that sector was either never written or corrupted later. */
function classifyHeaderless(bytes: Uint8Array, offset: number): TailStatus {
  const end = offset + SECTOR_BYTES;
  if (isZero(bytes, offset, bytes.length)) return { kind: "zeros" };
  if (end > bytes.length) return tornWrite("the file ends within a batch's first sector");
  if (isZero(bytes, offset, end)) return tornWrite("the first sector of the last batch was not written");
  return corruption("the header of the last batch is corrupt, though its sector was written");
}

/**
 * Returns the offset of the first valid batch header at or after `from` that belongs at that position in this segment.
 */
export function findLaterBatch(bytes: Uint8Array, sequence: number, from: number): number | undefined {
  const view = viewOf(bytes);
  for (let offset = from; offset < bytes.length; offset += SECTOR_BYTES) {
    const header = decodeBatchHeader(bytes, view, offset);
    if (header?.sequence === sequence && header.offset === offset) return offset;
  }
  return undefined;
}

function tornWrite(why: string): TailStatus {
  return { kind: "cut", why };
}

function corruption(why: string): TailStatus {
  return { kind: "damage", why };
}
