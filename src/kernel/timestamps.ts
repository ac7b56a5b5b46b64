// Formats and parses ISO 8601 timestamps (`2026-12-21T03:36:45.088Z`) without `Date`, which the pure modules
// may not use. Follows Howard Hinnant's "chrono-Compatible Low-Level Date Algorithms": years start in March, so leap
// days come last.

const DAY_MS = 86_400_000;
/** 400 years. */
const ERA_DAYS = 146_097;
/** From 0000-03-01 to 1970-01-01. */
const EPOCH_DAYS = 719_468;

/** @param ms milliseconds since the Unix epoch */
export function formatTimestamp(ms: number): string {
  const whole = Math.floor(ms);
  const days = Math.floor(whole / DAY_MS);
  const msOfDay = whole - days * DAY_MS;
  const [year, month, day] = dateOf(days);
  const [hours, minutes] = [Math.floor(msOfDay / 3_600_000), Math.floor(msOfDay / 60_000) % 60];
  const [seconds, millis] = [Math.floor(msOfDay / 1_000) % 60, msOfDay % 1_000];
  const date = `${zeroPad(year, 4)}-${zeroPad(month, 2)}-${zeroPad(day, 2)}`;
  return `${date}T${zeroPad(hours, 2)}:${zeroPad(minutes, 2)}:${zeroPad(seconds, 2)}.${zeroPad(millis, 3)}Z`;
}

/** The inverse of `formatTimestamp`. Returns 0 for any other format. */
export function parseTimestamp(text: string): number {
  const match = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)\.(\d{3})Z$/.exec(text);
  if (match === null) return 0;
  const [year = 0, month = 0, day = 0, hours = 0, minutes = 0, seconds = 0, millis = 0] = match
    .slice(1)
    .map(Number);
  return daysOf(year, month, day) * DAY_MS + ((hours * 60 + minutes) * 60 + seconds) * 1_000 + millis;
}

/** The start of the month in UTC, and that of the next one. */
export function monthContaining(ms: number): { readonly from: number; readonly to: number } {
  const [year, month] = dateOf(Math.floor(ms / DAY_MS));
  const next = month === 12 ? daysOf(year + 1, 1, 1) : daysOf(year, month + 1, 1);
  return { from: daysOf(year, month, 1) * DAY_MS, to: next * DAY_MS };
}

function dateOf(daysSinceEpoch: number): readonly [year: number, month: number, day: number] {
  const days = daysSinceEpoch + EPOCH_DAYS;
  const era = Math.floor(days / ERA_DAYS);
  const dayOfEra = days - era * ERA_DAYS;
  const leapDays =
    Math.floor(dayOfEra / 1_460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096);
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365);
  const dayOfYear = dayOfEra - daysBefore(yearOfEra);
  const fromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const month = fromMarch < 10 ? fromMarch + 3 : fromMarch - 9;
  const day = dayOfYear - Math.floor((153 * fromMarch + 2) / 5) + 1;
  return [yearOfEra + era * 400 + (month <= 2 ? 1 : 0), month, day];
}

function daysOf(year: number, month: number, day: number): number {
  const marchYear = month <= 2 ? year - 1 : year;
  const era = Math.floor(marchYear / 400);
  const fromMarch = month > 2 ? month - 3 : month + 9;
  const dayOfYear = Math.floor((153 * fromMarch + 2) / 5) + day - 1;
  return era * ERA_DAYS + daysBefore(marchYear - era * 400) + dayOfYear - EPOCH_DAYS;
}

function daysBefore(yearOfEra: number): number {
  return 365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100);
}

function zeroPad(value: number, count: number): string {
  return String(value).padStart(count, "0");
}
