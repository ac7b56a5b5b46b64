// Time zone arithmetic: UTC offsets, offset transitions, and conversion between local time and UTC.
import { minOf } from "../../../kernel/lists.ts";

const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** A span of this length contains at most one offset transition. */
const SPAN_MS = 7 * DAY_MS;
/** Matches `GMT`, `GMT+01:00`, `GMT-03:30`, and historical offsets with seconds. */
const OFFSET = /GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/;

export class TimeZone {
  private readonly format: Intl.DateTimeFormat;

  /**
   * @param name an IANA time zone name or alias
   * @throws RangeError if the time zone is unknown
   */
  constructor(name: string) {
    this.format = new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
  }

  /** Returns local time minus UTC, in milliseconds. */
  offsetAt(ms: number): number {
    const [, sign, hours = "0", minutes = "0", seconds = "0"] = OFFSET.exec(this.format.format(ms)) ?? [];
    const amount = (Number(hours) * 60 + Number(minutes)) * MINUTE_MS + Number(seconds) * SECOND_MS;
    return sign === "-" ? -amount : amount;
  }

  /** Returns the local time, as if it were UTC. */
  toLocal(ms: number): number {
    return ms + this.offsetAt(ms);
  }

  /**
   * Converts a local time to UTC. A repeated time maps to its first occurrence, and a skipped time to the transition.
   * @param localMs the local time, as if it were UTC
   */
  toUtc(localMs: number): number {
    const before = localMs - this.offsetAt(localMs - DAY_MS);
    const after = localMs - this.offsetAt(localMs + DAY_MS);
    const times = [before, after].filter((at) => this.toLocal(at) === localMs);
    if (times.length > 0) return minOf(times);
    return this.findTransition(localMs - DAY_MS, localMs + DAY_MS) ?? before;
  }

  /** Returns the first offset transition in the range (`from`, `to`]. */
  findTransition(from: number, to: number): number | undefined {
    for (let start = from; start < to; start += SPAN_MS) {
      const end = Math.min(start + SPAN_MS, to);
      if (this.offsetAt(start) !== this.offsetAt(end)) return this.bisectTransition(start, end);
    }
    return undefined;
  }

  private bisectTransition(from: number, to: number): number {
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
