// Rate-limits warnings about failures that repeat with every probe or connection.
import type { Logger } from "../kernel/ports.ts";

/** Each key is logged at most once per interval. */
const WARNING_INTERVAL_MS = 60_000;

export type Warn = (key: string, event: string, fields: Readonly<Record<string, unknown>>) => void;

/** A log line has the field `suppressed` if warnings with its key were dropped since the previous line. */
export function throttledWarnings(logger: Pick<Logger, "warn">, nowMs: () => number): Warn {
  // Oldest first, so expired keys are found without a scan.
  const logged = new Map<string, { readonly atMs: number; suppressed: number }>();
  return (key, event, fields) => {
    const now = nowMs();
    const last = logged.get(key);
    if (last !== undefined && now - last.atMs < WARNING_INTERVAL_MS) {
      last.suppressed++;
      return;
    }
    for (const [other, { atMs }] of logged) {
      if (now - atMs < 2 * WARNING_INTERVAL_MS) break;
      logged.delete(other);
    }
    logged.delete(key);
    logged.set(key, { atMs: now, suppressed: 0 });
    const { suppressed = 0 } = last ?? {};
    logger.warn(event, suppressed === 0 ? fields : { ...fields, suppressed });
  };
}
