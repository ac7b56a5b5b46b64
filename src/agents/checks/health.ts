// The health state machine: a pure function of each health check's outcome. Becoming healthy is reported once, every
// counted failure is reported, and too many consecutive failures kill the task.
import type { CheckStatusInfo } from "../../contract/types.ts";
import type { HealthTerms } from "./terms.ts";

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

export interface Judgement {
  readonly health: Health;
  readonly isNews: boolean;
  readonly mustEnd: boolean;
}

/** @param ageMs time since the task started running */
export function judge(
  before: Health,
  isWell: boolean,
  ageMs: number,
  { graceMs, failuresMax }: Pick<HealthTerms, "graceMs" | "failuresMax">,
): Judgement {
  if (isWell) {
    const isNews = before.healthy !== true;
    return { health: { healthy: true, failures: 0 }, isNews, mustEnd: false };
  }
  const isExcused = before.healthy === undefined && graceMs > 0 && ageMs <= graceMs;
  if (isExcused) return { health: before, isNews: false, mustEnd: false };
  const failures = before.failures + 1;
  return { health: { healthy: false, failures }, isNews: true, mustEnd: failures >= failuresMax };
}
