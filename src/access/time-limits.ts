// The default and the maximum time limit of a namespace's batch tasks.
import { isObject } from "../kernel/is-object.ts";
import { err, ok, type Result } from "../kernel/result.ts";
import { TIME_LIMIT_SECONDS_MAX } from "./limits.ts";
import type { TimeLimits, WorkloadPolicy } from "./workload-policy.ts";

export function parseTimeLimits(json: unknown): Result<TimeLimits, string> {
  if (!isObject(json)) return err('"timeLimits" must be an object');
  for (const [name, value] of Object.entries(json)) {
    if (name !== "defaultSeconds" && name !== "maxSeconds")
      return err(`Unknown time limit "${name}"; expecting defaultSeconds or maxSeconds`);
    if (typeof value !== "number" || !Number.isInteger(value) || value < 1 || value > TIME_LIMIT_SECONDS_MAX)
      return err(`The time limit ${name} must be a whole number from 1 to ${TIME_LIMIT_SECONDS_MAX}`);
  }
  const { defaultSeconds = 0, maxSeconds = TIME_LIMIT_SECONDS_MAX }: TimeLimits = json;
  return defaultSeconds <= maxSeconds
    ? ok(json)
    : err(
        `The default time limit (${formatTimeLimit(defaultSeconds)}) exceeds the maximum (${formatTimeLimit(maxSeconds)})`,
      );
}

/** In seconds: the time limit of a batch task that sets none. */
export function defaultTimeLimit(policy: WorkloadPolicy | undefined): number | undefined {
  return policy?.timeLimits?.defaultSeconds ?? policy?.timeLimits?.maxSeconds;
}

/** Returns the refusal, or null. */
export function checkTimeLimit(
  { name, policy }: { readonly name: string; readonly policy: WorkloadPolicy },
  seconds: number | undefined,
): string | null {
  const max = policy.timeLimits?.maxSeconds;
  if (max === undefined || seconds === undefined || seconds <= max) return null;
  return (
    `Namespace '${name}' allows a time limit of at most ${formatTimeLimit(max)}. Set a shorter one, or ask a cluster ` +
    `operator to run: tepui namespace update ${name} --max-time-limit ${formatTimeLimit(Math.ceil(seconds))}`
  );
}

/** Formats whole seconds as flags accept them, such as `60h` or `1h30m`. */
export function formatTimeLimit(seconds: number | undefined): string {
  if (seconds === undefined) return "none";
  const parts = { h: Math.floor(seconds / 3_600), m: Math.floor(seconds / 60) % 60, s: seconds % 60 };
  return (
    Object.entries(parts)
      .map(([unit, count]) => (count === 0 ? "" : `${count}${unit}`))
      .join("") || "0s"
  );
}

export function describeTimeLimits(policy: WorkloadPolicy): string {
  return `default ${formatTimeLimit(defaultTimeLimit(policy))}, maximum ${formatTimeLimit(policy.timeLimits?.maxSeconds)}`;
}
