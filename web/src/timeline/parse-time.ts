// Parses a time that a user types, such as "03:12", in the selected time zone.
import { dayAt, parseTypedTime, timeOnDay } from "../../../src/host/log-position/typed-time.ts";

/** From the first to the last millisecond of the minute or second that was typed. */
export interface TypedTime {
  readonly start: number;
  readonly end: number;
}

export interface TimeContext {
  readonly zone: string;
  /** A time without a date is on the day of this time, or on the day before if it would be in the future. */
  readonly reference: number;
  readonly now: number;
}

/** Returns null if the text is not a time. */
export function parseTime(text: string, context: TimeContext): TypedTime | null {
  const typed = parseTypedTime(text);
  if (typed === null) return null;
  const zone = typed.zone ?? context.zone;
  const day = typed.day ?? dayAt(context.reference, zone);
  const isFuture = typed.day === null && timeOnDay(day, typed.msOfDay, zone) > context.now;
  const start = timeOnDay(isFuture ? day - 1 : day, typed.msOfDay, zone);
  const isTimestamp = typed.day !== null && typed.zone !== null;
  return { start, end: isTimestamp ? start : start + typed.precisionMs - 1 };
}
