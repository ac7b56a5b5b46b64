// Temporary changes of a master's or agent's log level, through SET_LOGGING_LEVEL and `/logging/toggle`.
import { durationMs, parseMesosDuration } from "../contract/durations.ts";
import type { DurationInfo } from "../contract/types.ts";
import { EMPTY_OK, type TextResponse } from "./responses.ts";

/** Log verbosity relative to the level configured at startup. */
export interface Verbosity {
  /** 0 is the configured level. */
  level(): number;
  /**
   * Sets the level for a limited time.
   * @param level 0 restores the configured level immediately
   */
  set(level: number, durationMs: number): void;
}

/** For a logger whose level cannot be changed. */
export const FIXED_VERBOSITY: Verbosity = { level: () => 0, set: () => undefined };

export function setVerbosity(
  verbosity: Verbosity,
  { level = 0, duration }: { readonly level?: number; readonly duration?: DurationInfo } = {},
): void {
  verbosity.set(level, durationMs(duration, 0));
}

/** Handles `/logging/toggle?level=1&duration=10mins`. Without `level`, responds with the current level. */
export function handleLoggingToggle(verbosity: Verbosity, query: URLSearchParams): TextResponse {
  const level = query.get("level");
  if (level === null) return { status: 200, text: `${verbosity.level()}\n` };
  const durationMs = parseMesosDuration(query.get("duration") ?? "");
  if (!/^\d{1,9}$/.test(level)) return { status: 400, text: `Invalid level '${level}'.\n` };
  if (durationMs === null) {
    return { status: 400, text: "Expecting 'duration=value' in query, such as 10mins.\n" };
  }
  verbosity.set(Number(level), durationMs);
  return EMPTY_OK;
}
