// Parses and formats durations of virtual time.
import { parseDurationMs } from "../kernel/parse-duration.ts";
import type { Duration } from "./types.ts";

/** Returns milliseconds. @throws Error that describes the syntax */
export function durationToMs(duration: Duration, label: string): number {
  const ms = typeof duration === "number" ? duration : parseDurationMs(duration.trim());
  if (ms === null || !(ms >= 0) || !Number.isFinite(ms))
    throw new Error(
      `${label} is not a valid duration: "${duration}"; use "10 minutes", "1m 30s" or a number of milliseconds`,
    );
  return ms;
}

/** Formats with millisecond precision, in a form that `durationToMs` accepts: `3m 12.5s`. */
export function formatVirtualDuration(ms: number): string {
  const whole = Math.round(ms);
  const parts = [
    [Math.floor(whole / 3_600_000), "h"],
    [Math.floor(whole / 60_000) % 60, "m"],
    [(whole % 60_000) / 1_000, "s"],
  ] as const;
  return parts.flatMap(([count, unit]) => (count === 0 ? [] : [`${count}${unit}`])).join(" ") || "0s";
}
