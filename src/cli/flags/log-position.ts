// Parses log positions: an index, a time of day, a date, or a relative time.
import { InvalidArgumentError } from "commander";
import { parseDurationMs } from "../../kernel/parse-duration.ts";

export type LogPosition =
  /** A log index. */
  | { readonly kind: "index"; readonly index: number }
  /** Wall-clock time in milliseconds since the epoch. */
  | { readonly kind: "time"; readonly ms: number; readonly isTimeOfDay: boolean };

/** The accepted formats, for help texts. */
export const POSITION_FORMATS =
  "a log index, 14:05, 2026-12-21T14:05, or 10m for ten minutes ago; times without a zone are local";

export const DAY_MS = 86_400_000;
/** Larger numbers are read as milliseconds since the epoch, as in the events' JSON. No log has that many entries. */
const INDEX_MAX = 1e12;

/** @throws InvalidArgumentError that lists the accepted formats */
export function parseLogPosition(text: string): LogPosition {
  return parseLogPositionAt(text.trim(), Date.now());
}

/** @param now milliseconds since the epoch */
export function parseLogPositionAt(text: string, now: number): LogPosition {
  if (/^\d{1,15}$/.test(text)) {
    const number = Number(text);
    return number < INDEX_MAX
      ? { kind: "index", index: number }
      : { kind: "time", ms: number, isTimeOfDay: false };
  }
  const ago = parseDurationMs(text.replace(/ ?ago$/i, ""));
  if (ago !== null) return { kind: "time", ms: now - ago, isTimeOfDay: false };
  const [, hour, rest = ""] = /^(\d{1,2})(:.*)$/.exec(text) ?? [];
  const isTimeOfDay = hour !== undefined;
  const ms = isTimeOfDay ? lastTimeOfDay(`${hour.padStart(2, "0")}${rest}`, now) : parseDate(text);
  if (ms !== null) return { kind: "time", ms, isTimeOfDay };
  throw new InvalidArgumentError(`It must be ${POSITION_FORMATS}.`);
}

/** The most recent occurrence of a time of day: today, or else yesterday. */
function lastTimeOfDay(time: string, now: number): number | null {
  const today = new Date(now);
  const local = [today.getFullYear(), today.getMonth() + 1, today.getDate()].map(twoDigits).join("-");
  const date = time.endsWith("Z") ? today.toISOString().slice(0, 10) : local;
  const ms = parseDate(`${date}T${time}`);
  return ms === null || ms <= now ? ms : ms - DAY_MS;
}

function twoDigits(number: number): string {
  return String(number).padStart(2, "0");
}

const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-]\d\d:?\d\d)?)?$/i;

function parseDate(text: string): number | null {
  const [, date, time = "00:00", zone = ""] = DATE.exec(text) ?? [];
  // Date would roll a nonexistent day, such as February 30, over into the next month.
  if (date === undefined || new Date(`${date}T00:00Z`).getUTCDate() !== Number(date.slice(8))) return null;
  const ms = Date.parse(`${date}T${time.replace(",", ".")}${zone.toUpperCase()}`);
  return Number.isNaN(ms) ? null : ms;
}
