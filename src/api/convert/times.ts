// Converts times between the state's whole milliseconds and the wire's nanoseconds or fractional seconds.
import type { TimeInfo } from "../../contract/types.ts";
import type { Millis } from "../../kernel/ids.ts";
import { asMillis } from "../../kernel/ids.ts";
import { REFUSE_MS_DEFAULT, REFUSE_MS_MAX } from "../limits.ts";

export function timeInfo(time: Millis | 0): TimeInfo {
  return { nanoseconds: BigInt(Math.round(time)) * 1_000_000n };
}

export function secondsOf(time: Millis): number {
  return time / 1_000;
}

export function millisOfSeconds(seconds: number): Millis {
  return asMillis(Math.round(seconds * 1_000));
}

/**
 * Converts a filter's refuse_seconds to milliseconds, capped at one year. Unset or invalid means 5 s, and 0 means no
 * filter.
 */
export function refuseMsOf(seconds: number | undefined): number {
  if (seconds === undefined || Number.isNaN(seconds) || seconds < 0) return REFUSE_MS_DEFAULT;
  return Math.min(Math.ceil(seconds * 1_000), REFUSE_MS_MAX);
}

/**
 * Converts failover_timeout to milliseconds. Non-positive values become 0, and infinity becomes the largest safe
 * integer.
 */
export function failoverMsOf(seconds: number | undefined): number {
  if (seconds === undefined || !(seconds > 0)) return 0;
  return Math.min(Math.round(seconds * 1_000), Number.MAX_SAFE_INTEGER);
}
