// Finds the entries that positions refer to, for the tools that read a source without its history index.
import { type LogPosition, parsePosition } from "../log-position/parse.ts";
import {
  describeEntry,
  type LogSpan,
  type ResolvedPosition,
  resolvePosition,
  resolveState,
} from "../log-position/resolve.ts";
import {
  decodeLogEntry,
  describeDamage,
  entriesFrom,
  oldestKnownState,
  stateBefore,
} from "../log-tools/log-dir.ts";
import { localTimeZone } from "../node/time-zone.ts";
import type { LogSource } from "./open.ts";

export interface Located {
  /** The position is the state after this entry. */
  readonly index: number;
  /** The requested time, but not later than the end of the log. */
  readonly wall: number;
  /** The entry and the time, with its day and zone. */
  readonly description: string;
  /** For a time after the end of the log, the sentence that says so. */
  readonly outside: string | null;
}

export interface LocatedRange {
  /** The first entry at or after `from`. */
  readonly first: number;
  /** The index of the state at `from`. */
  readonly after: number;
  readonly last: number;
  readonly notices: readonly string[];
}

/** The wall times of the entries that have events, in log order. */
interface EntryTimes {
  readonly indexes: readonly number[];
  readonly walls: readonly number[];
  readonly span: LogSpan;
  readonly damage: readonly string[];
}

export function spanOf({ isRunning }: LogSource, ends: Pick<LogSpan, "first" | "last">): LogSpan {
  return { ...ends, now: isRunning ? Date.now() : null, zone: localTimeZone() };
}

/** @throws Error for invalid text, a position before the start of the log, or an entry after its end */
export async function locate(
  source: LogSource,
  at: LogPosition | string | number = "last",
): Promise<Located> {
  const position = typeof at === "object" ? at : requirePosition(String(at));
  const times = await readTimes(source, await oldestKnownState(source.dataDirectory));
  const { first, last, zone } = times.span;
  const { point, place, notice } = resolveState(position, times.span);
  const index = indexAt(times, point);
  const wall =
    point.kind === "wall"
      ? Math.min(point.ms, last.wall)
      : (times.walls[times.indexes.findLastIndex((each) => each <= index)] ?? first.wall);
  const description = [describeEntry({ index, wall }, zone), ...times.damage].join("; ");
  return { index, wall, description, outside: place === "after" ? notice : null };
}

/**
 * An omitted bound is the start or the end of the log.
 * @param needs a log can retain entries from before the oldest state that can be rebuilt
 */
export async function locateRange(
  source: LogSource,
  from?: LogPosition,
  to?: LogPosition,
  needs: "states" | "entries" = "states",
): Promise<LocatedRange> {
  const times = await readTimes(
    source,
    needs === "states" ? await oldestKnownState(source.dataDirectory) : 0,
  );
  const { span } = times;
  const start = resolvePosition(from ?? { kind: "end", end: "first" }, span);
  const { point } = start;
  const end = resolvePosition(to ?? { kind: "end", end: "last" }, span, point.kind === "wall" ? point.ms : 0);
  return {
    first: point.kind === "index" ? point.index : indexAt(times, { ...point, ms: point.ms - 1 }) + 1,
    after: Math.max(span.first.index, indexAt(times, point)),
    last: indexAt(times, end.point),
    // A reader of entries reports corruption where it finds it.
    notices: [...(needs === "states" ? times.damage : []), start.notice, end.notice].filter(Boolean),
  };
}

function requirePosition(text: string): LogPosition {
  const position = parsePosition(text);
  if (position.ok) return position.value;
  throw new Error(position.error);
}

/** The times are not sorted, because the wall clock may have been set back. */
function indexAt({ indexes, walls, span }: EntryTimes, point: ResolvedPosition["point"]): number {
  if (point.kind === "index") return point.index;
  return indexes[walls.findLastIndex((wall) => wall <= point.ms)] ?? span.first.index;
}

async function readTimes(source: LogSource, after: number): Promise<EntryTimes> {
  const { dataDirectory } = source;
  const [indexes, walls, damage]: [number[], number[], string[]] = [[], [], []];
  let first: number | undefined;
  let last = after;
  for await (const entry of entriesFrom(dataDirectory, after + 1, (each) =>
    damage.push(describeDamage(each)),
  )) {
    first ??= entry.index - 1;
    last = entry.index;
    const content = decodeLogEntry(entry);
    if (content === null) continue;
    indexes.push(entry.index);
    walls.push(content.wall);
  }
  const wall = walls.at(-1) ?? (await stateBefore(dataDirectory, last + 1)).wall;
  const ends = { first: { index: first ?? after, wall: walls[0] ?? wall }, last: { index: last, wall } };
  return { indexes, walls, damage, span: spanOf(source, ends) };
}
