// Resolves log positions to indexes by reading the log. Separate from the parser, which `tepui logs` needs without the
// log's decoder.
import { decodeLogEntry, effectiveEntries } from "../../host/log-tools/log-dir.ts";
import { DAY_MS, type LogPosition } from "./log-position.ts";

/** If a range ends at a time of day, picks the first occurrence after the start of the range. */
function endAfter(from: LogPosition | undefined, to: LogPosition): LogPosition {
  if (from?.kind !== "time" || to.kind !== "time" || !to.isTimeOfDay || to.ms >= from.ms) return to;
  return { ...to, ms: to.ms + DAY_MS };
}

/** Returns the first and last index of a range. An omitted bound is the start or end of the log. */
export async function resolveRange(
  dataDir: string,
  from: LogPosition | undefined,
  to: LogPosition | undefined,
): Promise<{ readonly first: number; readonly last: number }> {
  const first = from === undefined ? 1 : await firstIndexFrom(dataDir, from);
  const last = to === undefined ? Number.POSITIVE_INFINITY : await lastIndexAt(dataDir, endAfter(from, to));
  return { first, last };
}

async function firstIndexFrom(dataDir: string, position: LogPosition): Promise<number> {
  if (position.kind === "index") return position.index;
  return (await lastIndexAt(dataDir, { ...position, ms: position.ms - 1 })) + 1;
}

/**
 * Returns the index of the last entry written at or before the position, or 0. Scans all entries, because the wall
 * clock may have been set back.
 * @throws Error if there is no log
 */
export async function lastIndexAt(dataDir: string, position: LogPosition): Promise<number> {
  if (position.kind === "index") return position.index;
  let last = 0;
  for await (const record of effectiveEntries(dataDir)) {
    if (record.kind === "damage") continue;
    const content = decodeLogEntry(record.entry);
    if (content !== null && content.wall <= position.ms) last = record.entry.index;
  }
  return last;
}
