// Converts a HealthCheck or a CheckInfo to a common configuration, with Mesos' defaults.
import type { CheckInfo, CommandInfo, HealthCheck, NetworkInfoProtocol } from "../../contract/types.ts";
import { CHECK_INTERVAL_MS_MIN, CHECK_TIMEOUT_MS_MAX } from "./limits.ts";

export type Question =
  | { readonly kind: "command"; readonly command: CommandInfo }
  | {
      readonly kind: "http";
      readonly scheme: "http" | "https";
      readonly port: number;
      readonly path: string;
      readonly protocol: NetworkInfoProtocol;
    }
  | { readonly kind: "tcp"; readonly port: number; readonly protocol: NetworkInfoProtocol };

export interface Terms {
  readonly question: Question;
  /** From the start of the task to its first check. */
  readonly delayMs: number;
  /** From the end of a check to the next one. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

export interface HealthTerms extends Terms {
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
export function healthTerms(check: HealthCheck): HealthTerms {
  return {
    ...timesOf(check),
    question: healthQuestion(check),
    graceMs: (check.grace_period_seconds ?? GRACE_SECONDS) * MS_PER_SECOND,
    failuresMax: check.consecutive_failures ?? FAILURES_MAX,
  };
}

export function checkTerms(check: CheckInfo): Terms {
  return { ...timesOf(check), question: checkQuestion(check) };
}

function healthQuestion({ type, command, http, tcp }: HealthCheck): Question {
  if (type === "HTTP" && http !== undefined) {
    const { port, path = "/", scheme, protocol = "IPv4" } = http;
    return { kind: "http", scheme: scheme === "https" ? "https" : "http", port, path, protocol };
  }
  if (type === "TCP" && tcp !== undefined) {
    return { kind: "tcp", port: tcp.port, protocol: tcp.protocol ?? "IPv4" };
  }
  return { kind: "command", command: command ?? {} };
}

function checkQuestion({ type, command, http, tcp }: CheckInfo): Question {
  if (type === "HTTP" && http !== undefined) {
    return { kind: "http", scheme: "http", port: http.port, path: http.path ?? "/", protocol: "IPv4" };
  }
  if (type === "TCP" && tcp !== undefined) return { kind: "tcp", port: tcp.port, protocol: "IPv4" };
  return { kind: "command", command: command?.command ?? {} };
}

/** A timeout of zero means no timeout. */
function timesOf(check: CheckInfo | HealthCheck): Omit<Terms, "question"> {
  const timeoutMs = (check.timeout_seconds ?? TIMEOUT_SECONDS) * MS_PER_SECOND;
  const intervalMs = (check.interval_seconds ?? INTERVAL_SECONDS) * MS_PER_SECOND;
  return {
    delayMs: (check.delay_seconds ?? DELAY_SECONDS) * MS_PER_SECOND,
    intervalMs: Math.max(intervalMs, CHECK_INTERVAL_MS_MIN),
    timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, CHECK_TIMEOUT_MS_MAX) : CHECK_TIMEOUT_MS_MAX,
  };
}
