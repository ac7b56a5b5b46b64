// Classifies an invalid tail of the newest segment. A torn write was never acknowledged and may be truncated.
// Corruption of durable data must not be (see etcd#5230, #11488, #14093).
//
// The classification rests on three facts. A batch is written only after the previous one was synced, so a later batch
// proves durability. A torn write leaves each sector either written or unchanged, and an unchanged sector is zero or
// beyond the end of the file. A batch header records how many of its sectors were written as zeros.
import { countZeroSectors, decodeBatchHeader, isZero, SECTOR_BYTES, sectorEnd, viewOf } from "./format.ts";
import type { ScanEnd } from "./segment-scan.ts";

export type TailVerdict =
  | { readonly kind: "zeros" }
  | { readonly kind: "cut"; readonly why: string }
  | { readonly kind: "damage"; readonly why: string };

/** @param end a scan of the newest segment that stopped before the end of the file */
export function judgeTail(bytes: Uint8Array, sequence: number, end: ScanEnd): TailVerdict {
  const why = end.stop?.why ?? "no stop";
  const header = end.stop?.header;
  if (header !== undefined && (header.sequence !== sequence || header.offset !== end.offset))
    return damage("a batch is at the wrong offset or in the wrong segment");
  if (header !== undefined && header.chain !== end.chain) return damage(why);
  const batchEnd = end.offset + (header?.bytes ?? SECTOR_BYTES);
  const proof = laterBatch(bytes, sequence, sectorEnd(batchEnd));
  if (proof !== undefined) return damage(`${why}, but a batch at byte ${proof} proves that it was durable`);
  if (header !== undefined) return judgeBatch(bytes, end.offset, batchEnd, header.zeroSectors, why);
  return judgeHeaderless(bytes, end.offset);
}

/** With a valid header, a torn write shows as extra zero sectors or as a file that is too short. */
function judgeBatch(
  bytes: Uint8Array,
  offset: number,
  end: number,
  zeroSectors: number,
  why: string,
): TailVerdict {
  if (end > bytes.length) return cut("the file ends within its last batch");
  const found = countZeroSectors(bytes, offset + SECTOR_BYTES, Math.min(sectorEnd(end), bytes.length));
  if (found > zeroSectors) return cut("sectors of the last batch were not written");
  return damage(`${why}, though every sector of the batch was written`);
}

/** An invalid header occupies one sector, so that sector was either never written or corrupted later. */
function judgeHeaderless(bytes: Uint8Array, offset: number): TailVerdict {
  const end = offset + SECTOR_BYTES;
  if (isZero(bytes, offset, bytes.length)) return { kind: "zeros" };
  if (end > bytes.length) return cut("the file ends within a batch's first sector");
  if (isZero(bytes, offset, end)) return cut("the first sector of the last batch was not written");
  return damage("the header of the last batch is corrupt, though its sector was written");
}

/**
 * Returns the offset of the first valid batch header at or after `from` that belongs at that position in this segment.
 */
export function laterBatch(bytes: Uint8Array, sequence: number, from: number): number | undefined {
  const view = viewOf(bytes);
  for (let at = from; at < bytes.length; at += SECTOR_BYTES) {
    const header = decodeBatchHeader(bytes, view, at);
    if (header?.sequence === sequence && header.offset === at) return at;
  }
  return undefined;
}

function cut(why: string): TailVerdict {
  return { kind: "cut", why };
}

function damage(why: string): TailVerdict {
  return { kind: "damage", why };
}
