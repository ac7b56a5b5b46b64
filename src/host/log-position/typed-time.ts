// A date or a time of day as people type it, and its conversion to and from time zones. The web UI uses it too.
import { formatTimestamp, parseTimestamp } from "../../kernel/timestamps.ts";

/** An IANA name, or a fixed offset from UTC in milliseconds. */
export type TimeZone = string | number;

export interface TypedTime {
  /** Days since 1970-01-01; null if only a time of day was typed. */
  readonly day: number | null;
  readonly msOfDay: number;
  /** The smallest unit that was typed: 60,000 for `03:12`. */
  readonly precisionMs: number;
  readonly zone: TimeZone | null;
}

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const DATE = /^(\d{4})-(\d\d?)-(\d\d?)(?:t(?=\d)|\s+|$)/i;
const CLOCK = /^(\d\d?)[:.](\d\d)(?:[:.](\d\d)(?:[.,](\d+))?)?\s*(?:([ap])m\b)?\s*/i;
const OFFSET = /^(?:utc|gmt)?([+-])(\d\d?)(?::?([0-5]\d))?$/i;

/** Parses `[DATE] [TIME] [ZONE]`. Returns null for other text, and for a day, time or zone that does not exist. */
export function parseTypedTime(typed: string): TypedTime | null {
  const text = typed.trim();
  const date = DATE.exec(text);
  const afterDate = text.slice(date?.[0].length);
  const clock = CLOCK.exec(afterDate);
  if (date === null && clock === null) return null;
  const zoneText = afterDate.slice(clock?.[0].length);
  const day = date === null ? null : parseDay(date);
  const time = clock === null ? { msOfDay: 0, precisionMs: DAY_MS } : parseClock(clock);
  const zone = zoneText === "" ? null : parseZone(zoneText);
  return day === undefined || time === undefined || zone === undefined ? null : { day, ...time, zone };
}

function parseDay([, year, month = "", day = ""]: RegExpExecArray): number | undefined {
  const midnight = `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}T00:00:00.000Z`;
  const ms = parseTimestamp(midnight);
  // A day such as February 30 rolls over into the next month.
  return formatTimestamp(ms) === midnight ? ms / DAY_MS : undefined;
}

function parseClock([, hour, minute, second, fraction, meridiem]: RegExpExecArray) {
  const [hours, minutes, seconds] = [Number(hour), Number(minute), Number(second ?? 0)];
  if (hours > (meridiem === undefined ? 23 : 12) || minutes > 59 || seconds > 59) return undefined;
  const hourOfDay = meridiem === undefined ? hours : (hours % 12) + (/p/i.test(meridiem) ? 12 : 0);
  const millis = Number((fraction ?? "").padEnd(3, "0").slice(0, 3));
  return {
    msOfDay: (hourOfDay * 60 + minutes) * MINUTE_MS + seconds * 1_000 + millis,
    precisionMs: fraction !== undefined ? 1 : second === undefined ? MINUTE_MS : 1_000,
  };
}

/** Undefined for an unknown zone, and for abbreviations such as IST, which are ambiguous. */
export function parseZone(text: string): TimeZone | undefined {
  if (/^(z|utc|gmt)$/i.test(text)) return 0;
  if (!text.includes("/")) return parseOffset(text);
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone: text }).resolvedOptions().timeZone;
  } catch {
    return undefined;
  }
}

function parseOffset(text: string): number | undefined {
  const [, sign, hours, minutes = 0] = OFFSET.exec(text) ?? [];
  if (sign === undefined || Number(hours) > 23) return undefined;
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

function offsetAt(ms: number, timeZone: TimeZone): number {
  if (typeof timeZone === "number") return timeZone;
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  return parseOffset(/GMT[+-]\d\d:\d\d/.exec(format.format(ms))?.[0] ?? "") ?? 0;
}

/** The zone's date at that time, in days since 1970-01-01. */
export function dayAt(ms: number, zone: TimeZone): number {
  return Math.floor((ms + offsetAt(ms, zone)) / DAY_MS);
}

/** When the zone's clocks show this time on this day, in milliseconds since the epoch. */
export function timeOnDay(day: number, msOfDay: number, zone: TimeZone): number {
  const local = day * DAY_MS + msOfDay;
  // The second step corrects the offset near a change to or from daylight saving time.
  return local - offsetAt(local - offsetAt(local, zone), zone);
}

/** For example `2026-12-21 03:12:00 +01:00`, which `parseTypedTime` accepts. */
export function formatInZone(ms: number, zone: TimeZone): string {
  const offset = offsetAt(ms, zone);
  const local = formatTimestamp(ms + offset).replace("T", " ");
  const suffix = `${offset < 0 ? "-" : "+"}${formatTimestamp(Math.abs(offset)).slice(11, 16)}`;
  return `${local.slice(0, -".000Z".length)} ${offset === 0 ? "UTC" : suffix}`;
}
