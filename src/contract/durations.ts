// Durations in messages and in executor environment variables.
import type { DurationInfo } from "./types.ts";

const NANOSECONDS_PER_MS = 1_000_000n;
const DAY_MS = 86_400_000;

const units = [
  ["weeks", 7 * DAY_MS],
  ["days", DAY_MS],
  ["hrs", 3_600_000],
  ["mins", 60_000],
  ["secs", 1_000],
  ["ms", 1],
] as const;

/** Converts to milliseconds. A negative duration becomes 0. */
export function durationMs(duration: DurationInfo | undefined, defaultMs: number): number {
  if (duration === undefined) return defaultMs;
  return Math.max(0, Number(duration.nanoseconds / NANOSECONDS_PER_MS));
}

export function durationOfMs(ms: number): DurationInfo {
  return { nanoseconds: BigInt(Math.round(ms)) * NANOSECONDS_PER_MS };
}

/** Formats like Mesos, in the largest unit that gives at least 1: `15mins`, `1.5secs`. */
export function formatMesosDuration(ms: number): string {
  for (const [name, size] of units) if (ms >= size) return `${ms / size}${name}`;
  return "0ns";
}

/** Returns milliseconds, or null if the text is not a Mesos duration. */
export function parseMesosDuration(text: string): number | null {
  const [, amount = "", unit] = /^(\d+(?:\.\d+)?)([a-z]+)$/.exec(text.trim()) ?? [];
  const size = units.find(([name]) => name === unit)?.[1];
  return size === undefined ? null : Number(amount) * size;
}
