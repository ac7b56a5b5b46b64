// The state machine of one health check of one task. It performs no I/O.
import { healthBy } from "../core/health.ts";
import type { InstanceTask } from "../model.ts";
import type { Answer } from "./ask.ts";
import type { HealthQuestion } from "./questions.ts";

export type Verdict =
  /** The result is ignored: a failure during the grace period, or a 1xx status with `ignoreHttp1xx`. */
  | { readonly kind: "nothing" }
  | { readonly kind: "healthy" }
  | { readonly kind: "unhealthy"; readonly cause: string; readonly isGivenUp: boolean };

export class CheckHealth {
  readonly #question: HealthQuestion;
  readonly #startedAt: number;
  /** True once the check has passed. Until then the task is probed more often. */
  isUp: boolean;
  #failures: number;

  constructor(task: InstanceTask, question: HealthQuestion) {
    const known = healthBy(task, question.check);
    this.#question = question;
    this.#startedAt = task.startedAt ?? 0;
    this.isUp = known?.firstSuccess !== undefined;
    this.#failures = known?.consecutiveFailures ?? 0;
  }

  take(answer: Answer, wallMs: number): Verdict {
    const { failuresMax, graceMs, ignores1xx } = this.#question;
    if (answer.kind === "status" && answer.status < 200 && ignores1xx) return { kind: "nothing" };
    const cause = faultIn(answer);
    if (cause === undefined) {
      this.isUp = true;
      this.#failures = 0;
      return { kind: "healthy" };
    }
    if (!this.isUp && wallMs < this.#startedAt + graceMs) return { kind: "nothing" };
    this.#failures++;
    return { kind: "unhealthy", cause, isGivenUp: failuresMax > 0 && this.#failures >= failuresMax };
  }
}

/** Returns undefined if the probe succeeded. */
function faultIn(answer: Answer): string | undefined {
  if (answer.kind === "none") return answer.why;
  if (answer.kind === "listens" || (answer.status >= 200 && answer.status < 400)) return undefined;
  return `HTTP status ${answer.status}`;
}
