// Docker's rules for health checks: what runs when, and how a result changes the status.
import type { ContainerConfig } from "../containers/api-types.ts";
import type { Health, HealthResult } from "../model.ts";
import {
  DOCKER_HEALTH_INTERVAL_MS_DEFAULT,
  DOCKER_HEALTH_RESULTS_MAX,
  DOCKER_HEALTH_RETRIES_DEFAULT,
  DOCKER_HEALTH_START_INTERVAL_MS_DEFAULT,
  DOCKER_HEALTH_TIMEOUT_MS_DEFAULT,
} from "./limits.ts";

const NANOSECONDS_PER_MS = 1_000_000;
/** Node fires timers with a longer delay immediately. */
const DELAY_MS_MAX = 2 ** 31 - 1;

export interface Check {
  readonly argv: readonly string[];
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly startPeriodMs: number;
  readonly startIntervalMs: number;
  readonly retries: number;
}

/** Returns undefined if the container has no health check. Zero stands for the default. */
export function checkOf({
  Healthcheck = {},
  Shell,
}: Pick<ContainerConfig, "Healthcheck" | "Shell">): Check | undefined {
  const [kind, ...command] = Healthcheck.Test ?? [];
  if ((kind !== "CMD" && kind !== "CMD-SHELL") || command.length === 0) return undefined;
  const shell = Shell?.length ? Shell : ["/bin/sh", "-c"];
  const ms = (nanoseconds: number | undefined, whenZero: number): number =>
    nanoseconds ? Math.min(nanoseconds / NANOSECONDS_PER_MS, DELAY_MS_MAX) : whenZero;
  return {
    argv: kind === "CMD" ? command : [...shell, ...command],
    intervalMs: ms(Healthcheck.Interval, DOCKER_HEALTH_INTERVAL_MS_DEFAULT),
    timeoutMs: ms(Healthcheck.Timeout, DOCKER_HEALTH_TIMEOUT_MS_DEFAULT),
    startPeriodMs: ms(Healthcheck.StartPeriod, 0),
    startIntervalMs: ms(Healthcheck.StartInterval, DOCKER_HEALTH_START_INTERVAL_MS_DEFAULT),
    retries: Healthcheck.Retries || DOCKER_HEALTH_RETRIES_DEFAULT,
  };
}

/** @param uptimeMs the time since the container started */
function isInStartPeriod(check: Check, { status }: Health, uptimeMs: number): boolean {
  return status === "starting" && uptimeMs < check.startPeriodMs;
}

export function delayBeforeCheck(check: Check, health: Health, uptimeMs: number): number {
  return isInStartPeriod(check, health, uptimeMs) ? check.startIntervalMs : check.intervalMs;
}

/** @param uptimeMs when the check started */
export function withResult(check: Check, health: Health, result: HealthResult, uptimeMs: number): Health {
  const log = [...health.log, result].slice(-DOCKER_HEALTH_RESULTS_MAX);
  if (result.exitCode === 0) return { status: "healthy", failingStreak: 0, log };
  if (isInStartPeriod(check, health, uptimeMs)) return { ...health, log };
  const failingStreak = health.failingStreak + 1;
  return { status: failingStreak >= check.retries ? "unhealthy" : health.status, failingStreak, log };
}

/** Formats a duration as Go does, for example `200ms` or `1m30s`. */
export function formatGoDuration(ms: number): string {
  if (ms < 1_000) return `${ms}ms`;
  const [hours, minutes] = [Math.floor(ms / 3_600_000), Math.floor(ms / 60_000)];
  return `${hours > 0 ? `${hours}h` : ""}${minutes > 0 ? `${minutes % 60}m` : ""}${(ms % 60_000) / 1_000}s`;
}
