// The Date header, formatted at most once per second.
import type { Clock } from "../../kernel/ports.ts";

/** Returns a function that gives the current time in HTTP's format (RFC 9110, section 5.6.7). */
export function httpDate(clock: Clock): () => string {
  let second = -1;
  let formatted = "";
  return () => {
    const now = Math.floor(clock.wallMs() / 1_000);
    if (now !== second) {
      second = now;
      formatted = new Date(now * 1_000).toUTCString();
    }
    return formatted;
  };
}
