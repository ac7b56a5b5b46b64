// Raises a process's log level temporarily.
import type { Verbosity } from "../contract/verbosity.ts";
import type { Clock, Timer } from "../kernel/ports.ts";
import type { LogLevel } from "./log-levels.ts";

/**
 * @param setLevel sets the logger's level
 * @param initial the level configured at startup
 */
export function verbosityOf(setLevel: (level: LogLevel) => void, started: LogLevel, clock: Clock): Verbosity {
  let current = 0;
  let end: Timer | null = null;
  const change = (level: number): void => {
    current = level;
    setLevel(level === 0 ? started : "debug");
  };
  return {
    level: () => current,
    set(level, durationMs) {
      end?.cancel();
      change(level);
      end = level === 0 ? null : clock.after(durationMs, () => change(0));
    },
  };
}
