// The time zone of this process.
import { parseZone, type TimeZone } from "../log-position/typed-time.ts";

/** TZ can hold a POSIX rule, which has no IANA name. The current offset then stands in. */
export function localTimeZone(): TimeZone {
  const name: string | undefined = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (name?.includes("/") ? parseZone(name) : undefined) ?? -new Date().getTimezoneOffset() * 60_000;
}
