// Resolves a position against the span of a log, and tells the user if the log does not cover it.
import type { LogPosition, TimePosition } from "./parse.ts";
import { dayAt, formatInZone, type TimeZone, timeOnDay } from "./typed-time.ts";

interface SpanEnd {
  readonly index: number;
  /** Milliseconds since the epoch. */
  readonly wall: number;
}

/** The part of a cluster's history that a source covers. */
export interface LogSpan {
  readonly first: SpanEnd;
  readonly last: SpanEnd;
  /** The current time, if a master is still writing the log. */
  readonly now: number | null;
  /** For messages, and for times that are typed without a zone. */
  readonly zone: TimeZone;
}

export interface ResolvedPosition {
  /** As requested, so it may be outside the span. */
  readonly point: Extract<LogPosition, { kind: "index" | "wall" }>;
  readonly place: "before" | "inside" | "after";
  /** Where the log starts or ends, or else the day and the zone that were assumed. Empty if there is nothing to say. */
  readonly notice: string;
}

/** A time of day this soon after the end of a recording refers to that day, although the day before is in the log. */
export const SAME_DAY_MS_MAX = 3_600_000;

/** @param notBefore the start of the range that this position ends */
export function resolvePosition(position: LogPosition, span: LogSpan, notBefore = 0): ResolvedPosition {
  const { first, last, zone } = span;
  if (position.kind === "end")
    return resolvePosition({ kind: "index", index: span[position.end].index }, span);
  if (position.kind === "index") {
    const { index } = position;
    const place = placeOf(index, first.index, last.index);
    return { point: position, place, notice: outsideNotice(`entry ${index}`, place, span) };
  }
  const ms = wallTimeOf(position, span, notBefore);
  const place = placeOf(ms, first.wall, last.wall);
  const time = formatInZone(ms, zone);
  const assumed = isExplicit(position) ? "" : `the requested time is ${time}`;
  return { point: { kind: "wall", ms }, place, notice: outsideNotice(time, place, span) || assumed };
}

/** For tools that show one state. @throws Error for a position before the start, and for an entry after the end */
export function resolveState(position: LogPosition, span: LogSpan): ResolvedPosition {
  const resolved = resolvePosition(position, span);
  const { point, place, notice } = resolved;
  if (place === "before" || (place === "after" && point.kind === "index")) throw new Error(notice);
  return resolved;
}

/** For commands that take a time but read no log. */
export function resolveTime(position: TimePosition, now: number, zone: TimeZone): number {
  const end = { index: 0, wall: now };
  return wallTimeOf(position, { first: end, last: end, now, zone }, 0);
}

export function describeEntry({ index, wall }: SpanEnd, zone: TimeZone): string {
  return `entry ${index}, ${formatInZone(wall, zone)}`;
}

function placeOf(value: number, first: number, last: number): ResolvedPosition["place"] {
  return value < first ? "before" : value > last ? "after" : "inside";
}

function outsideNotice(
  what: string,
  place: ResolvedPosition["place"],
  { first, last, zone }: LogSpan,
): string {
  if (place === "inside") return "";
  return place === "before"
    ? `${what} is outside the log, which starts at ${describeEntry(first, zone)}; nothing earlier is known`
    : `${what} is outside the log, which ends at ${describeEntry(last, zone)}; nothing later is known`;
}

function isExplicit(position: TimePosition): boolean {
  if (position.kind !== "typed") return position.kind === "wall";
  return position.time.day !== null && position.time.zone !== null;
}

function wallTimeOf(position: TimePosition, span: LogSpan, notBefore: number): number {
  const present = Math.max(span.now ?? 0, span.last.wall);
  if (position.kind === "wall") return position.ms;
  if (position.kind === "ago") return Math.max(0, present - position.ms);
  const zone = position.time.zone ?? span.zone;
  const on = (day: number): number => timeOnDay(day, position.time.msOfDay, zone);
  if (position.time.day !== null) return on(position.time.day);
  const today = dayAt(present, zone);
  const day = on(today) <= present ? today : today - 1;
  const [latest, next] = [on(day), on(day + 1)];
  // If neither is in the recording, the user means the nearer one.
  const isNextMeant =
    span.now === null && next - present < Math.max(SAME_DAY_MS_MAX, span.first.wall - latest);
  return isNextMeant || latest < notBefore ? next : latest;
}
