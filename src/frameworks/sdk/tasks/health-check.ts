// Health check options of a task, and their conversion to a Mesos HealthCheck.
import type { CommandInfo, HealthCheck } from "../../../contract/types.ts";

/** A task's health check: a probe and its timing. */
export type TaskHealthCheck = HealthCheckProbe & {
  /** Seconds from the task's start to the first probe. Default: 15. */
  readonly delaySeconds?: number;
  /** Seconds between probes. Default: 10. */
  readonly intervalSeconds?: number;
  /** Seconds after which a probe counts as failed. Default: 20. */
  readonly timeoutSeconds?: number;
  /** Seconds after the task's start during which failures are ignored, until the first success. Default: 10. */
  readonly gracePeriodSeconds?: number;
  /**
   * Number of consecutive failures after which the agent kills the task (TASK_KILLED with `healthy` false). Default: 3.
   */
  readonly failures?: number;
};

/** How a health check tests the task. */
export type HealthCheckProbe =
  /** Runs a shell command or an argument vector in the task's container. Exit code 0 is healthy. */
  | { readonly command: string | readonly string[] }
  /** Sends a GET request. A status from 200 to 399 is healthy. */
  | { readonly http: { readonly port: number; readonly path?: string; readonly scheme?: "http" | "https" } }
  /** Opens a TCP connection. An accepted connection is healthy. */
  | { readonly tcp: { readonly port: number } };

export function toHealthCheck(check: TaskHealthCheck): HealthCheck {
  const { delaySeconds, intervalSeconds, timeoutSeconds, gracePeriodSeconds, failures } = check;
  return {
    ...toProbe(check),
    ...(delaySeconds === undefined ? {} : { delay_seconds: delaySeconds }),
    ...(intervalSeconds === undefined ? {} : { interval_seconds: intervalSeconds }),
    ...(timeoutSeconds === undefined ? {} : { timeout_seconds: timeoutSeconds }),
    ...(gracePeriodSeconds === undefined ? {} : { grace_period_seconds: gracePeriodSeconds }),
    ...(failures === undefined ? {} : { consecutive_failures: failures }),
  };
}

function toProbe(check: HealthCheckProbe): HealthCheck {
  if ("http" in check) return { type: "HTTP", http: check.http };
  if ("tcp" in check) return { type: "TCP", tcp: check.tcp };
  return { type: "COMMAND", command: toCommandInfo(check.command) };
}

export function toCommandInfo(command: string | readonly string[]): CommandInfo {
  if (typeof command === "string") return { shell: true, value: command };
  const [value] = command;
  return { shell: false, ...(value === undefined ? {} : { value, arguments: command }) };
}
