// A time that is still to come, as the value of a flag.
import { InvalidArgumentError } from "commander";
import { dayAt, parseTypedTime, type TimeZone, timeOnDay } from "../../host/log-position/typed-time.ts";
import { parseDurationMs } from "../../kernel/parse-duration.ts";

export const FUTURE_TIME_FORMATS =
  'now, a delay such as 2h, or a time such as 22:00 or "2027-03-01 22:00 UTC"';

/**
 * A time without a date is its next occurrence.
 * @returns milliseconds since the epoch
 * @throws InvalidArgumentError
 */
export function parseFutureTime(typed: string, nowMs: number, localZone: TimeZone): number {
  const text = typed.trim();
  const delayMs = /^now$/i.test(text) ? 0 : parseDurationMs(text.replace(/^(\+|in\s+)/i, ""));
  if (delayMs !== null) return Math.round(nowMs + delayMs);
  const time = parseTypedTime(text);
  if (time === null) throw new InvalidArgumentError(`It must be ${FUTURE_TIME_FORMATS}.`);
  const zone = time.zone ?? localZone;
  const day = time.day ?? dayAt(nowMs, zone);
  const ms = timeOnDay(day, time.msOfDay, zone);
  if (ms + time.precisionMs > nowMs) return ms;
  if (time.day !== null) throw new InvalidArgumentError("It is in the past.");
  return timeOnDay(day + 1, time.msOfDay, zone);
}
