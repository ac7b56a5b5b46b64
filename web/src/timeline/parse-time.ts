// Parses a time that a user types, such as "03:12", in the selected time zone.

const TIME = /^(?:(\d{4})-(\d\d?)-(\d\d?)[t\s]+)?(\d\d?)[:.](\d\d)(?:[:.](\d\d))?\s*(am|pm)?$/;
const WITH_ZONE = /^\d{4}-\d\d-\d\dt.*(z|[+-]\d\d:?\d\d)$/;
const DAY_MS = 86_400_000;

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
export function parseTime(typed: string, { zone, reference, now }: TimeContext): TypedTime | null {
  const text = typed.trim().toLowerCase();
  if (WITH_ZONE.test(text)) {
    const ms = Date.parse(text.toUpperCase());
    return Number.isNaN(ms) ? null : { start: ms, end: ms };
  }
  const [, year, month, day, hour, minute, second, meridiem] = TIME.exec(text) ?? [];
  const hours = meridiem === undefined ? Number(hour) : (Number(hour) % 12) + (meridiem === "pm" ? 12 : 0);
  const isValid = Number(hour) < (meridiem === undefined ? 24 : 13) && Number(minute) < 60;
  if (!isValid || Number(second ?? 0) >= 60) return null;
  const midnight =
    year === undefined
      ? Math.floor(toLocal(reference, zone) / DAY_MS) * DAY_MS
      : Date.UTC(Number(year), Number(month) - 1, Number(day));
  if (year !== undefined && new Date(midnight).getUTCMonth() !== Number(month) - 1) return null;
  const local = midnight + ((hours * 60 + Number(minute)) * 60 + Number(second ?? 0)) * 1_000;
  const isFuture = year === undefined && fromLocal(local, zone) > now;
  const start = fromLocal(isFuture ? local - DAY_MS : local, zone);
  return { start, end: start + (second === undefined ? 60_000 : 1_000) - 1 };
}

/** Returns the time at which a UTC clock shows what the zone's clock shows at `ms`. */
function toLocal(ms: number, timeZone: string): number {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(ms)) ?? [];
  return ms + (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** The second step corrects the offset near a change to or from daylight saving time. */
function fromLocal(local: number, zone: string): number {
  const guess = local - (toLocal(local, zone) - local);
  return local - (toLocal(guess, zone) - guess);
}
