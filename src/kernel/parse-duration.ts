// Parses durations such as `10m`, `1h 30m`, `1m30s` and `500ms`.

const DAY_MS = 86_400_000;
const UNITS_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000, d: DAY_MS };
const DURATION_PART = /(\d+(?:\.\d+)?) ?(ms|s|sec|seconds?|m|min|minutes?|h|hours?|d|days?)(?![a-z]) ?/gi;

/** Returns milliseconds, or null if the text is not a duration. */
export function parseDurationMs(text: string): number | null {
  if (text.replace(DURATION_PART, "") !== "" || text === "") return null;
  const parts = [...text.matchAll(DURATION_PART)];
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitMs(unit), 0);
}

function unitMs(unit = ""): number {
  return unit.toLowerCase() === "ms" ? 1 : (UNITS_MS[unit.charAt(0).toLowerCase()] ?? 0);
}
