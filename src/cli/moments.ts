// Parses log positions: an index, a time of day, a date, or a relative time.
import { InvalidArgumentError } from "commander";
import { contentOf, effectiveEntries } from "../host/log-folder.ts";
import { spanOf } from "../kernel/spans.ts";

export type Moment =
  /** A log index. */
  | { readonly kind: "index"; readonly index: number }
  /** Wall-clock time in milliseconds since the epoch. */
  | { readonly kind: "time"; readonly ms: number; readonly isOfDay: boolean };

/** The accepted formats, for help texts. */
export const MOMENT_FORMS =
  "a log index, 14:05, 2026-12-21T14:05, or 10m for ten minutes ago; times without a zone are local";

const DAY_MS = 86_400_000;
/** Larger numbers are read as milliseconds since the epoch, as in the events' JSON. No log has that many entries. */
const INDEX_MAX = 1e12;

/** @throws InvalidArgumentError that lists the accepted formats */
export function parseMoment(text: string): Moment {
  return momentOf(text.trim(), Date.now());
}

/** @param now milliseconds since the epoch */
export function momentOf(text: string, now: number): Moment {
  if (/^\d{1,15}$/.test(text)) {
    const number = Number(text);
    return number < INDEX_MAX
      ? { kind: "index", index: number }
      : { kind: "time", ms: number, isOfDay: false };
  }
  const ago = spanOf(text.replace(/ ?ago$/i, ""));
  if (ago !== null) return { kind: "time", ms: now - ago, isOfDay: false };
  const [, hour, rest = ""] = /^(\d{1,2})(:.*)$/.exec(text) ?? [];
  const isOfDay = hour !== undefined;
  const ms = isOfDay ? lastTimeOfDay(`${hour.padStart(2, "0")}${rest}`, now) : dateOf(text);
  if (ms !== null) return { kind: "time", ms, isOfDay };
  throw new InvalidArgumentError(`It must be ${MOMENT_FORMS}.`);
}

/** The most recent occurrence of a time of day: today, or else yesterday. */
function lastTimeOfDay(time: string, now: number): number | null {
  const today = new Date(now);
  const local = [today.getFullYear(), today.getMonth() + 1, today.getDate()].map(twoDigits).join("-");
  const date = time.endsWith("Z") ? today.toISOString().slice(0, 10) : local;
  const ms = dateOf(`${date}T${time}`);
  return ms === null || ms <= now ? ms : ms - DAY_MS;
}

function twoDigits(number: number): string {
  return String(number).padStart(2, "0");
}

const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d:?\d\d)?)?$/i;

function dateOf(text: string): number | null {
  const [, date, time = "00:00", zone = ""] = DATE.exec(text) ?? [];
  // Date would roll a nonexistent day, such as February 30, over into the next month.
  if (date === undefined || new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(8))) return null;
  const ms = Date.parse(`${date}T${time.replace(",", ".")}${zone.toUpperCase()}`);
  return Number.isNaN(ms) ? null : ms;
}

/** If a range ends at a time of day, picks the first occurrence after the start of the range. */
function endAfter(from: Moment | undefined, to: Moment): Moment {
  if (from?.kind !== "time" || to.kind !== "time" || !to.isOfDay || to.ms >= from.ms) return to;
  return { ...to, ms: to.ms + DAY_MS };
}

/** Returns the first and last index of a range. An omitted bound is the start or end of the log. */
export async function stretchOf(
  dataDirectory: string,
  from: Moment | undefined,
  to: Moment | undefined,
): Promise<{ readonly first: number; readonly last: number }> {
  const first = from === undefined ? 1 : await firstIndexFrom(dataDirectory, from);
  const last =
    to === undefined ? Number.POSITIVE_INFINITY : await lastIndexBy(dataDirectory, endAfter(from, to));
  return { first, last };
}

async function firstIndexFrom(dataDirectory: string, moment: Moment): Promise<number> {
  if (moment.kind === "index") return moment.index;
  return (await lastIndexBy(dataDirectory, { ...moment, ms: moment.ms - 1 })) + 1;
}

/**
 * Returns the index of the last entry written at or before the position, or 0. Scans all entries, because the wall
 * clock may have been set back.
 * @throws Error if there is no log
 */
export async function lastIndexBy(dataDirectory: string, moment: Moment): Promise<number> {
  if (moment.kind === "index") return moment.index;
  let last = 0;
  for await (const record of effectiveEntries(dataDirectory)) {
    if (record.kind === "damage") continue;
    const content = contentOf(record.entry);
    if (content !== null && content.wall <= moment.ms) last = record.entry.index;
  }
  return last;
}
