// When schedules are due: cron in a time zone (cron.ts reads the expression), and ISO 8601's repeating intervals.
//
// Where clocks are turned, each hour that a pattern names has its run once. One for every hour runs in every hour that passes,
// in both of those that the clock shows twice. One for certain hours runs the first time that the clock shows them; if the
// clock skips them, right after that.
import { REMEMBERED_MAX } from "./core/limits.ts";
import type { Calendar } from "./core/ports.ts";
import { type CronMatcher, cronMatcher, fieldsOf } from "./cron.ts";
import type { Schedule } from "./definitions/types.ts";
import { nextOfInterval, readInterval } from "./interval.ts";
import { TimeZone } from "./time-zone.ts";

const MINUTE_MS = 60_000;
/** Ways to write "every hour" in a pattern's second field. */
const EVERY_HOUR: ReadonlySet<string> = new Set(["*", "*/1", "0-23", "0-23/1", "0/1", "/1"]);

/** Patterns, intervals and time zones are read once. */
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
  // Many jobs have the same times.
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

/** Those of jobs that are gone go, too, in the end. */
function remember<Value>(known: Map<string, Value>, text: string, value: Value): void {
  if (known.size >= REMEMBERED_MAX) known.clear();
  known.set(text, value);
}

function isHourly(cron: string): boolean {
  const [first, hour = ""] = fieldsOf(cron);
  return first === "@hourly" || EVERY_HOUR.has(hour);
}

/** Follows the time that passes, from one turn of the clocks to the next. */
function nextHourly(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let shown = matchAfter(zone.shownAt(afterMs));
  for (let after = afterMs; shown !== undefined; ) {
    const at = shown - zone.offsetAt(after);
    const turn = zone.turnBetween(after, at);
    if (turn === undefined) return at;
    after = turn;
    // What the clocks show right at their turn may match, too.
    shown = matchAfter(zone.shownAt(turn) - 1);
  }
  return undefined;
}

/** Follows what the clocks show; what they show twice counts the first time. */
function nextByTheClock(matchAfter: CronMatcher, zone: TimeZone, afterMs: number): number | undefined {
  let shown = matchAfter(zone.shownAt(afterMs));
  while (shown !== undefined) {
    const at = zone.firstTimeOf(shown);
    if (at > afterMs) return at;
    shown = matchAfter(shown);
  }
  return undefined;
}

/** Looks back further and further: schedules know their next time only. */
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
