// Computes when schedules are due: cron expressions in a time zone (parsed by cron.ts), and ISO 8601 repeating
// intervals.
//
// Across daylight saving transitions, an hourly expression runs in every elapsed hour, including both occurrences of a
// repeated hour. An expression with specific hours runs at the first occurrence of a repeated time, and immediately
// after the transition for a skipped time.
import { REMEMBERED_MAX } from "./core/limits.ts";
import type { Calendar } from "./core/ports.ts";
import { type CronMatcher, cronMatcher, fieldsOf } from "./cron.ts";
import type { Schedule } from "./definitions/types.ts";
import { nextOfInterval, readInterval } from "./interval.ts";
import { TimeZone } from "./time-zone.ts";

const MINUTE_MS = 60_000;
/** The spellings of "every hour" in the hour field. */
const EVERY_HOUR: ReadonlySet<string> = new Set(["*", "*/1", "0-23", "0-23/1", "0/1", "/1"]);

/** Creates a calendar that caches parsed expressions, intervals and time zones. */
export function createCalendar(): Calendar {
  const patternOf = remembering((cron) => cronMatcher({ cron }));
  const extendedOf = remembering((cronText) => cronMatcher({ cronText }));
  const zoneOf = remembering((name) => new TimeZone(name));
  const intervalOf = remembering(readInterval);
  const found = new Map<string, { readonly after: number; readonly at: number }>();
  const calculate = (schedule: Schedule, afterMs: number): number | undefined => {
    const { cron, cronText, interval = "", timezone } = schedule;
    const zone = zoneOf(timezone);
    const text = cron ?? cronText;
    if (text !== undefined) {
      const following = isHourly(text) ? nextHourly : nextByTheClock;
      return following(cron === undefined ? extendedOf(text) : patternOf(text), zone, afterMs);
    }
    const known = intervalOf(interval);
    return known && nextOfInterval(known, zone, afterMs);
  };
  // Cached, because many jobs share a schedule.
  const next = (schedule: Schedule, afterMs: number): number | undefined => {
    const key = `${schedule.timezone} ${schedule.cron ?? schedule.cronText ?? schedule.interval}`;
    const known = found.get(key);
    if (known !== undefined && known.after <= afterMs && afterMs < known.at) return known.at;
    const at = calculate(schedule, afterMs);
    if (at !== undefined) remember(found, key, { after: afterMs, at });
    return at;
  };
  return { next, last: (schedule, after, before) => lastOf(next, schedule, after, before), begin, stamp };
}

function remembering<Value>(read: (text: string) => Value): (text: string) => Value {
  const known = new Map<string, Value>();
  return (text) => {
    const value = known.get(text) ?? read(text);
    remember(known, text, value);
    return value;
  };
}

/** Clears the cache when it is full, which eventually evicts the entries of deleted jobs. */
function remember<Value>(known: Map<string, Value>, text: string, value: Value): void {
  if (known.size >= REMEMBERED_MAX) known.clear();
  known.set(text, value);
}

function isHourly(cron: string): boolean {
  const [first, hour = ""] = fieldsOf(cron);
  return first === "@hourly" || EVERY_HOUR.has(hour);
}

/** Follows elapsed time, one UTC offset transition at a time. */
function nextHourly(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let shown = matchAfter(zone.shownAt(afterMs));
  for (let after = afterMs; shown !== undefined; ) {
    const at = shown - zone.offsetAt(after);
    const turn = zone.turnBetween(after, at);
    if (turn === undefined) return at;
    after = turn;
    // The local time at the transition itself may also match.
    shown = matchAfter(zone.shownAt(turn) - 1);
  }
  return undefined;
}

/** Follows local time. A repeated local time matches only at its first occurrence. */
function nextByTheClock(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let shown = matchAfter(zone.shownAt(afterMs));
  while (shown !== undefined) {
    const at = zone.firstTimeOf(shown);
    if (at > afterMs) return at;
    shown = matchAfter(shown);
  }
  return undefined;
}

/** Searches backward in doubling windows, because a schedule can only compute its next time. */
function lastOf(next: Calendar["next"], schedule: Schedule, after: number, before: number) {
  let found: number | undefined;
  for (let back = MINUTE_MS; found === undefined; back *= 2) {
    const from = Math.max(after, before - back);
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

function begin(schedule: Schedule, nowMs: number): Schedule {
  const [times, start, period] = (schedule.interval ?? "").split("/");
  if (period === undefined || start !== "") return schedule;
  return { ...schedule, interval: [times, new Date(nowMs).toISOString(), period].join("/") };
}

function stamp(ms: number): string {
  return new Date(ms).toISOString().replaceAll(/\D/g, "").slice(0, "yyyymmddhhmmss".length);
}
