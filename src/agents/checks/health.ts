// The health state machine: a pure function of each health check's outcome. Becoming healthy is reported once, every
// counted failure is reported, and too many consecutive failures kill the task.
import type { CheckStatusInfo } from "../../contract/types.ts";
import type { HealthCheckConfig } from "./config.ts";

export interface Health {
  /** The last reported health; absent until the first report. */
  readonly healthy?: boolean;
  /** Consecutive failures, not counting those in the grace period. */
  readonly failures: number;
}

/** The state of a task's checks, as checkpointed with the task. */
export interface TaskChecks extends Health {
  /** When the task started running, on the steady clock. */
  readonly sinceMs: number;
  /** The last reported result of the general check, if any. */
  readonly result?: CheckStatusInfo;
}

export interface HealthEvaluation {
  readonly health: Health;
  readonly shouldReport: boolean;
  readonly mustKill: boolean;
}

/** @param ageMs time since the task started running */
export function evaluateHealth(
  before: Health,
  hasPassed: boolean,
  ageMs: number,
  { graceMs, failuresMax }: Pick<HealthCheckConfig, "graceMs" | "failuresMax">,
): HealthEvaluation {
  if (hasPassed) {
    const shouldReport = before.healthy !== true;
    return { health: { healthy: true, failures: 0 }, shouldReport, mustKill: false };
  }
  const isInGracePeriod = before.healthy === undefined && graceMs > 0 && ageMs <= graceMs;
  if (isInGracePeriod) return { health: before, shouldReport: false, mustKill: false };
  const failures = before.failures + 1;
  return { health: { healthy: false, failures }, shouldReport: true, mustKill: failures >= failuresMax };
}
