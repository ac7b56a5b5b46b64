// Finds the last entry of a corrupt log. Record checksums are chained, but each batch header stores its starting
// checksum, so batches after the corruption are still readable. A member that knows its last entry can check whether
// another log is at least as up to date.
import type { Disk } from "../../kernel/ports.ts";
import type { HardState, LogPoint } from "../types.ts";
import { decodeBatchHeader, decodeSegmentHeader, SECTOR_BYTES, viewOf } from "../wal/format.ts";
import { scanSegment } from "../wal/segment-scan.ts";
import type { ScannedLog } from "./detect-corruption.ts";
import { salvage } from "./salvage.ts";
import { classifyTail, findLaterBatch } from "./tail.ts";

/**
 * Returns the last entry that the log contained before this corruption, or before an earlier one that is still being
 * repaired. Returns undefined if that entry may itself be corrupt.
 * @param known the hard state before this corruption was recorded
 */
export async function findLostEnd(
  disk: Disk,
  scanned: ScannedLog,
  known: HardState,
): Promise<LogPoint | undefined> {
  const end = await findLastEntry(disk, scanned);
  if (!known.healing || end === undefined) return end;
  return known.lostEnd === undefined ? undefined : later(known.lostEnd, end);
}

async function findLastEntry(disk: Disk, { recovered, slots }: ScannedLog): Promise<LogPoint | undefined> {
  const newest = recovered.corruption?.unusable.at(-1) ?? recovered.segments.at(-1);
  const read = newest === undefined ? undefined : await salvage(disk, newest.path);
  if (newest === undefined || read === undefined || read.unreadable !== undefined) return undefined;
  const { sequence, offset } = slots.newest?.end ?? { sequence: 0, offset: 0 };
  const isComplete =
    newest.sequence > sequence || (newest.sequence === sequence && read.bytes.length >= offset);
  return isComplete
    ? lastPointInSegment(read.bytes, newest.sequence, newest.sequence === sequence ? offset : 0)
    : undefined;
}

/** @param durable the number of bytes known to have been durable */
export function lastPointInSegment(bytes: Uint8Array, sequence: number, durable = 0): LogPoint | undefined {
  if (bytes.length < SECTOR_BYTES) return undefined;
  const decoded = decodeSegmentHeader(bytes);
  if (decoded.kind !== "header") return undefined;
  const { firstIndex, previousTerm } = decoded.header;
  let last: LogPoint | undefined = { index: (firstIndex - 1) as LogPoint["index"], term: previousTerm };
  const visitor = {
    entry: ({ index, term }: LogPoint) => {
      last = { index, term };
    },
    reset: (point: LogPoint) => {
      last = point;
    },
    hardState: () => undefined,
    commit: () => undefined,
  };
  let [from, { chain }] = [SECTOR_BYTES, decoded.header];
  for (;;) {
    const end = scanSegment(bytes, sequence, chain, visitor, from);
    const isEnd = end.stop === undefined || classifyTail(bytes, sequence, end).kind !== "damage";
    if (isEnd) return end.offset >= durable ? last : undefined;
    // The contents of the corrupt batch are unknown, so only a later entry can establish the end of the log.
    last = undefined;
    const next = findLaterBatch(bytes, sequence, end.offset + SECTOR_BYTES);
    const header = next === undefined ? undefined : decodeBatchHeader(bytes, viewOf(bytes), next);
    if (next === undefined || header === undefined) return undefined;
    [from, chain] = [next, header.chain];
  }
}

function later(a: LogPoint, b: LogPoint): LogPoint {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  return a.index > b.index ? a : b;
}
