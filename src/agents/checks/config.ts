// Converts a HealthCheck or a CheckInfo to a common configuration, with Mesos' defaults.
import type { CheckInfo, CommandInfo, HealthCheck, NetworkInfoProtocol } from "../../contract/types.ts";
import { CHECK_INTERVAL_MS_MIN, CHECK_TIMEOUT_MS_MAX } from "./limits.ts";

export type ProbeDefinition =
  | { readonly kind: "command"; readonly command: CommandInfo }
  | {
      readonly kind: "http";
      readonly scheme: "http" | "https";
      readonly port: number;
      readonly path: string;
      readonly protocol: NetworkInfoProtocol;
    }
  | { readonly kind: "tcp"; readonly port: number; readonly protocol: NetworkInfoProtocol };

export interface CheckConfig {
  readonly probe: ProbeDefinition;
  /** From the start of the task to its first check. */
  readonly delayMs: number;
  /** From the end of a check to the next one. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

export interface HealthCheckConfig extends CheckConfig {
  /** Grace period from the start of the task. Failures in it are ignored until the first success. */
  readonly graceMs: number;
  /** Consecutive failures after which the task is killed. */
  readonly failuresMax: number;
}

const DELAY_SECONDS = 15;
const INTERVAL_SECONDS = 10;
const TIMEOUT_SECONDS = 20;
const GRACE_SECONDS = 10;
const FAILURES_MAX = 3;
const MS_PER_SECOND = 1_000;

/** The check must have passed validation (validation.ts). */
export function healthCheckConfig(check: HealthCheck): HealthCheckConfig {
  return {
    ...checkTiming(check),
    probe: healthCheckProbe(check),
    graceMs: (check.grace_period_seconds ?? GRACE_SECONDS) * MS_PER_SECOND,
    failuresMax: check.consecutive_failures ?? FAILURES_MAX,
  };
}

export function checkConfig(check: CheckInfo): CheckConfig {
  return { ...checkTiming(check), probe: checkProbe(check) };
}

function healthCheckProbe({ type, command, http, tcp }: HealthCheck): ProbeDefinition {
  if (type === "HTTP" && http !== undefined) {
    const { port, path = "/", scheme, protocol = "IPv4" } = http;
    return { kind: "http", scheme: scheme === "https" ? "https" : "http", port, path, protocol };
  }
  if (type === "TCP" && tcp !== undefined) {
    return { kind: "tcp", port: tcp.port, protocol: tcp.protocol ?? "IPv4" };
  }
  return { kind: "command", command: command ?? {} };
}

function checkProbe({ type, command, http, tcp }: CheckInfo): ProbeDefinition {
  if (type === "HTTP" && http !== undefined) {
    return { kind: "http", scheme: "http", port: http.port, path: http.path ?? "/", protocol: "IPv4" };
  }
  if (type === "TCP" && tcp !== undefined) return { kind: "tcp", port: tcp.port, protocol: "IPv4" };
  return { kind: "command", command: command?.command ?? {} };
}

/** A timeout of zero means no timeout. */
function checkTiming(check: CheckInfo | HealthCheck): Omit<CheckConfig, "probe"> {
  const timeoutMs = (check.timeout_seconds ?? TIMEOUT_SECONDS) * MS_PER_SECOND;
  const intervalMs = (check.interval_seconds ?? INTERVAL_SECONDS) * MS_PER_SECOND;
  return {
    delayMs: (check.delay_seconds ?? DELAY_SECONDS) * MS_PER_SECOND,
    intervalMs: Math.max(intervalMs, CHECK_INTERVAL_MS_MIN),
    timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, CHECK_TIMEOUT_MS_MAX) : CHECK_TIMEOUT_MS_MAX,
  };
}
