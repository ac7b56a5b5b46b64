// The `--health-…` flags of `tepui run`, modeled on Docker's. Docker only marks a task unhealthy; Tepui kills it, as
// Mesos does.
import { type Command, InvalidArgumentError } from "commander";
import type { TaskRequest, TaskStatus } from "../../frameworks/sdk/index.ts";
import { parseDurationMs } from "../../kernel/parse-duration.ts";
import { type Setting, toOption, wholeNumber } from "./setting-values.ts";
import type { FlagsOf } from "./settings.ts";

const MS_PER_SECOND = 1_000;
const RETRIES_MAX = 1_000_000;
const INTERVAL_SECONDS = 30;
const TIMEOUT_SECONDS = 30;
const RETRIES = 3;

export const healthSettings = [
  {
    flags: "--health-cmd <command>",
    description: "shell command to run in the task's container; exit code 0 means healthy",
  },
  {
    flags: "--health-interval <time>",
    description: "time before the first check and between checks, such as 30s or 1m30s",
    default: INTERVAL_SECONDS,
    defaultText: "30s",
    parse: parseSeconds,
  },
  {
    flags: "--health-retries <n>",
    description: "number of consecutive failed checks after which the task is killed",
    default: RETRIES,
    parse: wholeNumber(0, RETRIES_MAX),
  },
  {
    flags: "--health-timeout <time>",
    description: "time after which a check counts as failed",
    default: TIMEOUT_SECONDS,
    defaultText: "30s",
    parse: parseSeconds,
  },
  {
    flags: "--health-start-period <time>",
    description: "grace period after the start in which failures are ignored, until a check succeeds",
    default: 0,
    defaultText: "0s",
    parse: parseSeconds,
  },
] as const satisfies readonly Setting[];

/** The durations are in seconds. */
export type HealthFlags = FlagsOf<typeof healthSettings>;

/** Parses a duration into seconds. A number without a unit means seconds. */
export function parseSeconds(text: string): number {
  const trimmed = text.trim();
  const ms = parseDurationMs(/^\d+(\.\d+)?$/.test(trimmed) ? `${trimmed}s` : trimmed);
  if (ms !== null) return ms / MS_PER_SECOND;
  throw new InvalidArgumentError('It must be a duration, such as "30s", "1m30s" or "500ms".');
}

/** Rejects `--health-…` flags without `--health-cmd`, before anything is launched. */
export function validateHealthFlags(_: Command, command: Command): void {
  const { healthCmd = "" } = command.opts<HealthFlags>();
  const names = healthSettings.map((setting) => toOption(setting).attributeName());
  const firstSet = names.findIndex(
    (name) => !["default", undefined].includes(command.getOptionValueSource(name)),
  );
  if (firstSet < 0 || healthCmd.trim() !== "") return;
  command.error(`error: ${healthSettings[firstSet]?.flags} requires --health-cmd with a command`);
}

/** As in Docker, zero selects the default. */
export function toHealthCheck(flags: HealthFlags): Pick<TaskRequest, "healthCheck"> {
  const command = (flags.healthCmd ?? "").trim();
  if (command === "") return {};
  const intervalSeconds = flags.healthInterval || INTERVAL_SECONDS;
  return {
    healthCheck: {
      command,
      delaySeconds: intervalSeconds,
      intervalSeconds,
      timeoutSeconds: flags.healthTimeout || TIMEOUT_SECONDS,
      gracePeriodSeconds: flags.healthStartPeriod,
      failures: flags.healthRetries || RETRIES,
    },
  };
}

/** Formats the health reported by a status update, or returns "" if it reports none. */
export function formatHealth({ reason, healthy }: TaskStatus): string {
  if (reason !== "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED") return "";
  return healthy === true ? ", healthy" : ", unhealthy";
}
