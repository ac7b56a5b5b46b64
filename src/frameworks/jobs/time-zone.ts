// The clocks of a time zone: how far they are from UTC, when they are turned, and when they show a certain time.
import { minOf } from "../../kernel/lists.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** Clocks are turned less often than this: in between there is one turn at the most. */
const SPAN_MS = 7 * DAY_MS;
/** `GMT`, `GMT+01:00`, `GMT-03:30`, and in old times seconds. */
const OFFSET = /GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/;

export class TimeZone {
  private readonly format: Intl.DateTimeFormat;

  /** @param name of the IANA database, or one of its older names @throws RangeError if there is none */
  constructor(name: string) {
    this.format = new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
  }

  /** What its clocks show less what UTC is. Milliseconds. */
  offsetAt(ms: number): number {
    const [, sign, hours = "0", minutes = "0", seconds = "0"] = OFFSET.exec(this.format.format(ms)) ?? [];
    const amount = (Number(hours) * 60 + Number(minutes)) * MINUTE_MS + Number(seconds) * SECOND_MS;
    return sign === "-" ? -amount : amount;
  }

  /** @returns what its clocks show, as if it were UTC */
  shownAt(ms: number): number {
    return ms + this.offsetAt(ms);
  }

  /**
   * When its clocks show this: for the first time, where they do twice. Where they skip it, when they do so.
   * @param shown as if it were UTC
   */
  firstTimeOf(shown: number): number {
    const before = shown - this.offsetAt(shown - DAY_MS);
    const after = shown - this.offsetAt(shown + DAY_MS);
    const times = [before, after].filter((at) => this.shownAt(at) === shown);
    if (times.length > 0) return minOf(times);
    return this.turnBetween(shown - DAY_MS, shown + DAY_MS) ?? before;
  }

  /** The first moment after `from`, up to `to`, at which its clocks are turned. */
  turnBetween(from: number, to: number): number | undefined {
    for (let begin = from; begin < to; begin += SPAN_MS) {
      const end = Math.min(begin + SPAN_MS, to);
      if (this.offsetAt(begin) !== this.offsetAt(end)) return this.turnWithin(begin, end);
    }
    return undefined;
  }

  private turnWithin(from: number, to: number): number {
    const offset = this.offsetAt(from);
    let [before, after] = [from, to];
    while (after - before > 1) {
      const middle = Math.floor((before + after) / 2);
      if (this.offsetAt(middle) === offset) before = middle;
      else after = middle;
    }
    return after;
  }
}

export function isTimeZone(name: string): boolean {
  try {
    return new TimeZone(name) !== undefined;
  } catch {
    return false;
  }
}
