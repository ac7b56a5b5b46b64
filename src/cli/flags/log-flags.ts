// The flags that `tepui logs`, `tepui service logs` and `tepui job logs` share.
import { InvalidArgumentError } from "commander";
import { parseLogPosition } from "./log-position.ts";
import type { Setting } from "./settings.ts";

const TIME_FORMATS = "14:05, 2026-12-21T14:05, a Unix time, or 10m for ten minutes ago";
/** Smaller numbers are more likely a duration without a unit than a Unix time. */
const UNIX_SECONDS_MIN = 1e9;

export const timeSettings: readonly Setting[] = [
  {
    flags: "--since <time>",
    description: `print only output written since this time: ${TIME_FORMATS}`,
    parse: parseSince,
  },
  {
    flags: "-t, --timestamps",
    description: "prefix each line with the time at which it was written, in UTC",
  },
];

export interface LogFlags {
  readonly tail?: number | undefined;
  /** Milliseconds since the epoch. */
  readonly since?: number | undefined;
  readonly timestamps?: boolean | undefined;
  readonly previous?: boolean;
}

function parseSince(text: string): number {
  try {
    const position = parseLogPosition(text);
    if (position.kind === "time") return Math.max(0, Math.floor(position.ms));
    if (position.index === 0 || position.index >= UNIX_SECONDS_MIN) return position.index * 1_000;
  } catch {
    // Its message offers log indexes, which do not apply here.
  }
  throw new InvalidArgumentError(`It must be ${TIME_FORMATS}.`);
}
