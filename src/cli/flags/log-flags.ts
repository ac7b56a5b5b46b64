// The flags that `tepui logs`, `tepui service logs` and `tepui job logs` share.
import { InvalidArgumentError } from "commander";
import { parseWallTime } from "./log-position.ts";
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
  const ms = parseWallTime(text);
  if (ms !== null) return Math.max(0, ms);
  const seconds = /^\s*\d{1,12}\s*$/.test(text) ? Number(text) : Number.NaN;
  if (seconds === 0 || seconds >= UNIX_SECONDS_MIN) return seconds * 1_000;
  throw new InvalidArgumentError(`It must be ${TIME_FORMATS}.`);
}
