// Raises a process's log level temporarily.
import type { Verbosity } from "../../http/verbosity.ts";
import type { Clock, Timer } from "../../kernel/ports.ts";
import type { LogLevel } from "./levels.ts";

/**
 * @param setLevel sets the logger's level
 * @param initial the level configured at startup
 */
export function createVerbosity(
  setLevel: (level: LogLevel) => void,
  initial: LogLevel,
  clock: Clock,
): Verbosity {
  let current = 0;
  let resetTimer: Timer | null = null;
  const change = (level: number): void => {
    current = level;
    setLevel(level === 0 ? initial : "debug");
  };
  return {
    level: () => current,
    set(level, durationMs) {
      resetTimer?.cancel();
      change(level);
      resetTimer = level === 0 ? null : clock.after(durationMs, () => change(0));
    },
  };
}
