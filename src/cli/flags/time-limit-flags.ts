// The flags for the time limit of a task, and for those of a namespace.
import { InvalidArgumentError } from "commander";
import { TIME_LIMIT_SECONDS_MAX } from "../../access/limits.ts";
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import { parseSeconds } from "./health-flags.ts";
import type { FlagsOf, Setting } from "./settings.ts";

export type NamespaceTimeFlags = FlagsOf<typeof namespaceTimeSettings>;

export const namespaceTimeSettings = [
  {
    flags: "--default-time-limit <time>",
    description: "time limit of the batch tasks that set none, such as 4h; with none, they get the maximum",
    parse: parseTimeLimitOrNone,
  },
  {
    flags: "--max-time-limit <time>",
    description: "longest time limit of a batch task, such as 3d, or none",
    parse: parseTimeLimitOrNone,
  },
] as const satisfies readonly Setting[];

/** Returns whole seconds. */
export function parseTimeLimit(text: string): number {
  const seconds = Math.ceil(parseSeconds(text));
  if (seconds >= 1 && seconds <= TIME_LIMIT_SECONDS_MAX) return seconds;
  throw new InvalidArgumentError(`It must be from 1 to ${TIME_LIMIT_SECONDS_MAX} seconds.`);
}

function parseTimeLimitOrNone(text: string): number | "none" {
  return text.trim().toLowerCase() === "none" ? "none" : parseTimeLimit(text);
}

export function changedTimeLimits(
  { timeLimits }: WorkloadPolicy,
  flags: NamespaceTimeFlags,
): Pick<WorkloadPolicy, "timeLimits"> {
  if ((flags.defaultTimeLimit ?? flags.maxTimeLimit) === undefined) return {};
  const { defaultTimeLimit = timeLimits?.defaultSeconds, maxTimeLimit = timeLimits?.maxSeconds } = flags;
  return {
    timeLimits: {
      ...(typeof defaultTimeLimit === "number" && { defaultSeconds: defaultTimeLimit }),
      ...(typeof maxTimeLimit === "number" && { maxSeconds: maxTimeLimit }),
    },
  };
}
