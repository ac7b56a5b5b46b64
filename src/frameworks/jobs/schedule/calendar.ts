// Computes when schedules are due: cron expressions in a time zone (parsed by cron.ts), and ISO 8601 repeating
// intervals.
//
// Across daylight saving transitions, an hourly expression runs in every elapsed hour, including both occurrences of a
// repeated hour. An expression with specific hours runs at the first occurrence of a repeated time, and immediately
// after the transition for a skipped time.
import { CALENDAR_CACHE_SIZE_MAX } from "../core/limits.ts";
import type { Calendar } from "../core/ports.ts";
import type { Schedule } from "../definitions/types.ts";
import { type CronMatcher, cronMatcher, fieldsOf } from "./cron.ts";
import { nextOfInterval, parseInterval } from "./interval.ts";
import { TimeZone } from "./time-zone.ts";

const MINUTE_MS = 60_000;
/** The spellings of "every hour" in the hour field. */
const EVERY_HOUR: ReadonlySet<string> = new Set(["*", "*/1", "0-23", "0-23/1", "0/1", "/1"]);

/** Creates a calendar that caches parsed expressions, intervals and time zones. */
export function createCalendar(): Calendar {
  const patternOf = memoize((cron) => cronMatcher({ cron }));
  const extendedOf = memoize((cronText) => cronMatcher({ cronText }));
  const zoneOf = memoize((name) => new TimeZone(name));
  const intervalOf = memoize(parseInterval);
  const nextTimes = new Map<string, { readonly after: number; readonly at: number }>();
  const calculate = (schedule: Schedule, afterMs: number): number | undefined => {
    const { cron, cronText, interval = "", timezone } = schedule;
    const zone = zoneOf(timezone);
    const text = cron ?? cronText;
    if (text !== undefined) {
      const following = isHourly(text) ? nextHourly : nextByLocalTime;
      return following(cron === undefined ? extendedOf(text) : patternOf(text), zone, afterMs);
    }
    const cached = intervalOf(interval);
    return cached && nextOfInterval(cached, zone, afterMs);
  };
  // Cached, because many jobs share a schedule.
  const next = (schedule: Schedule, afterMs: number): number | undefined => {
    const key = `${schedule.timezone} ${schedule.cron ?? schedule.cronText ?? schedule.interval}`;
    const cached = nextTimes.get(key);
    if (cached !== undefined && cached.after <= afterMs && afterMs < cached.at) return cached.at;
    const at = calculate(schedule, afterMs);
    if (at !== undefined) cacheSet(nextTimes, key, { after: afterMs, at });
    return at;
  };
  return {
    next,
    last: (schedule, after, before) => lastOf(next, schedule, after, before),
    resolveStart,
    formatTimestamp,
  };
}

function memoize<Value>(compute: (text: string) => Value): (text: string) => Value {
  const cache = new Map<string, Value>();
  return (text) => {
    const value = cache.get(text) ?? compute(text);
    cacheSet(cache, text, value);
    return value;
  };
}

/** Clears the cache when it is full, which eventually evicts the entries of deleted jobs. */
function cacheSet<Value>(cache: Map<string, Value>, text: string, value: Value): void {
  if (cache.size >= CALENDAR_CACHE_SIZE_MAX) cache.clear();
  cache.set(text, value);
}

function isHourly(cron: string): boolean {
  const [first, hour = ""] = fieldsOf(cron);
  return first === "@hourly" || EVERY_HOUR.has(hour);
}

/** Follows elapsed time, one UTC offset transition at a time. */
function nextHourly(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let localMs = matchAfter(zone.toLocal(afterMs));
  for (let after = afterMs; localMs !== undefined;) {
    const at = localMs - zone.offsetAt(after);
    const transition = zone.findTransition(after, at);
    if (transition === undefined) return at;
    after = transition;
    // The local time at the transition itself may also match.
    localMs = matchAfter(zone.toLocal(transition) - 1);
  }
  return undefined;
}

/** Follows local time. A repeated local time matches only at its first occurrence. */
function nextByLocalTime(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let localMs = matchAfter(zone.toLocal(afterMs));
  while (localMs !== undefined) {
    const at = zone.toUtc(localMs);
    if (at > afterMs) return at;
    localMs = matchAfter(localMs);
  }
  return undefined;
}

/** Searches backward in doubling windows, because a schedule can only compute its next time. */
function lastOf(next: Calendar["next"], schedule: Schedule, after: number, before: number) {
  let found: number | undefined;
  for (let windowMs = MINUTE_MS; found === undefined; windowMs *= 2) {
    const from = Math.max(after, before - windowMs);
    const first = next(schedule, from);
    if (first !== undefined && first <= before) found = first;
    else if (from === after) return undefined;
  }
  for (;;) {
    const following = next(schedule, found);
    if (following === undefined || following > before) return found;
    found = following;
  }
}

function resolveStart(schedule: Schedule, nowMs: number): Schedule {
  const [times, start, period] = (schedule.interval ?? "").split("/");
  if (period === undefined || start !== "") return schedule;
  return { ...schedule, interval: [times, new Date(nowMs).toISOString(), period].join("/") };
}

function formatTimestamp(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/\D/g, "").slice(0, "yyyymmddhhmmss".length);
}
