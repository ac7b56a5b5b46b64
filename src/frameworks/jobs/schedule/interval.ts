// ISO 8601 repeating intervals, such as `R5/2026-12-24T18:00:00Z/PT1H`: repetitions, start and period.
import type { Schedule } from "../definitions/types.ts";
import type { TimeZone } from "./time-zone.ts";

export interface Interval {
  /** Infinity for `R` without a count. */
  readonly times: number;
  /** The local start time, as if it were UTC. Undefined if the start is empty. */
  readonly start: number | undefined;
  /** Milliseconds east of UTC. If undefined, `start` is in the schedule's time zone. */
  readonly offset: number | undefined;
  readonly period: Period;
}

/** Months and days are calendar units; `ms` is an exact duration. */
interface Period {
  readonly months: number;
  readonly days: number;
  readonly ms: number;
}

const PARTS = /^R(\d*)\/([^/]*)\/([^/]+)$/;
const START = /^(\d{4}-\d\d-\d\dT\d\d:\d\d)(:\d\d)?(?:[.,](\d+))?(Z|[+-]\d\d(?::?\d\d)?)?$/;
const PERIOD =
  /^P(?=.)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d+)?)S)?)?$/;
const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;
/** An upper bound on occurrences: one per millisecond over the whole range of Date. */
const TIMES_MAX = 8.64e15;

/** Returns undefined if the text is invalid or the period is zero. */
export function parseInterval(text: string): Interval | undefined {
  const [, times = "", start = "", length = ""] = PARTS.exec(text.trim()) ?? [];
  const period = parsePeriod(length);
  const parsedStart = start === "" ? { start: undefined, offset: undefined } : parseStart(start);
  if (period === undefined || parsedStart === undefined || period.months + period.days + period.ms === 0)
    return undefined;
  return { times: times === "" ? Number.POSITIVE_INFINITY : Number(times), ...parsedStart, period };
}

function parseStart(text: string): Pick<Interval, "start" | "offset"> | undefined {
  const [, minute, second = ":00", fraction = "0", zone] = START.exec(text) ?? [];
  const start = Date.parse(`${minute}${second}.${fraction.slice(0, 3)}Z`);
  if (minute === undefined || Number.isNaN(start)) return undefined;
  return { start, offset: zone === undefined ? undefined : offsetOf(zone) };
}

function offsetOf(zone: string): number {
  if (zone === "Z") return 0;
  const [hours, minutes] = [zone.slice(1, 3), zone.slice(3).replace(":", "")];
  return (zone.startsWith("-") ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS);
}

/** Parses a duration such as `PT15M` or `P1Y2M3DT4H5M6S`. Returns undefined if it is invalid. */
export function parsePeriod(text: string): Period | undefined {
  const match = PERIOD.exec(text.trim());
  if (match === null) return undefined;
  const [years, months, weeks, days, hours, minutes, seconds] = match
    .slice(1)
    .map((part: string | undefined) => Number((part ?? "0").replace(",", "."))) as PeriodFields;
  const ms = hours * HOUR_MS + minutes * MINUTE_MS + Math.round(seconds * 1_000);
  return { months: years * 12 + months, days: weeks * 7 + days, ms };
}

/**
 * Returns the approximate length, counting a month as 30 days.
 * @param text a duration that `parsePeriod` accepts
 */
export function periodMs(text: string): number {
  const { months, days, ms } = parsePeriod(text) ?? { months: 0, days: 0, ms: 0 };
  return (months * 30 + days) * DAY_MS + ms;
}

/** Whether the start time has a UTC offset. */
export function hasOffset(start: string): boolean {
  return /(Z|[+-]\d\d(:?\d\d)?)$/.test(start.replace(/^.*T/, ""));
}

type PeriodFields = [number, number, number, number, number, number, number];

/** Returns the interval's first occurrence after `afterMs`. */
export function nextOfInterval(interval: Interval, zone: TimeZone, afterMs: number): number | undefined {
  let [low, high] = [0, 1];
  while (occurrenceAt(interval, zone, high - 1) <= afterMs) {
    [low, high] = [high, high * 2];
    if (high > TIMES_MAX) return undefined;
  }
  while (low < high - 1) {
    const middle = Math.floor((low + high - 1) / 2);
    if (occurrenceAt(interval, zone, middle) <= afterMs) low = middle + 1;
    else high = middle + 1;
  }
  const at = occurrenceAt(interval, zone, low);
  return low < interval.times && Number.isFinite(at) ? at : undefined;
}

/**
 * Computes each occurrence from the start, so that a schedule on the 31st returns to the 31st after a shorter month.
 * Returns Infinity beyond the range of Temporal.
 */
function occurrenceAt({ start = 0, offset, period }: Interval, zone: TimeZone, index: number): number {
  try {
    const localMs = addCalendarPeriods(start, period, index);
    return (offset === undefined ? zone.toUtc(localMs) : localMs - offset) + period.ms * index;
  } catch (error) {
    if (error instanceof RangeError) return Number.POSITIVE_INFINITY;
    throw error;
  }
}

function addCalendarPeriods(start: number, { months, days }: Period, times: number): number {
  if (months === 0) return start + days * times * DAY_MS;
  const first = Temporal.Instant.fromEpochMilliseconds(start).toZonedDateTimeISO("UTC");
  return first.add({ months: months * times, days: days * times }).epochMilliseconds;
}

/** An interval without a start time starts when its job is first defined. Applying the job again preserves that start. */
export function withStartOf(stored: readonly Schedule[] | undefined, schedule: Schedule): Schedule {
  const interval = stored?.find(({ id }) => id === schedule.id)?.interval;
  const isSame = interval?.replace(/\/.*\//, "//") === schedule.interval;
  return interval !== undefined && isSame ? { ...schedule, interval } : schedule;
}
