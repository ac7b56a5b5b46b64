// Runs the health and readiness checks of running tasks and reports the results to the core. Probes are jittered, so
// that ten thousand tasks cause a steady load instead of bursts.
import { addressText } from "../../../kernel/address.ts";
import { minOf } from "../../../kernel/lists.ts";
import type { Clock, Random, Timer, Tracer } from "../../../kernel/ports.ts";
import { Turns } from "../../sdk/turns.ts";
import type { Input } from "../core/inputs.ts";
import type { Instance, InstanceTask, RunSpec, ServicesState } from "../model.ts";
import type { Services } from "../parts.ts";
import { throttledWarnings, type Warn } from "../throttled-warnings.ts";
import type { Ask } from "./ask.ts";
import { CheckHealth, type Verdict } from "./check-health.ts";
import { CHANGES_MS, CHECKS_AT_ONCE_MAX, FIRST_CHECKS_MS_MIN, RESULTS_MS } from "./limits.ts";
import {
  type HealthQuestion,
  healthQuestions,
  type Question,
  type ReadinessQuestion,
  readinessQuestions,
} from "./questions.ts";

export interface CheckerOptions {
  readonly services: Pick<Services, "state" | "listen">;
  readonly clock: Clock;
  readonly random: Random;
  readonly ask: Ask;
  readonly logger: Pick<Tracer, "warn">;
  readonly tell: (input: Input) => void;
}

/** A task that is being checked. */
interface Checked {
  readonly appId: string;
  readonly taskId: string;
  readonly agentAddress: string | undefined;
  readonly timers: Set<Timer>;
  isOver: boolean;
}

/** One health check of a task. */
interface Asked {
  readonly checked: Checked;
  readonly known: CheckHealth;
  readonly question: HealthQuestion;
}

export class Checker {
  readonly #options: CheckerOptions;
  readonly #turns: Turns = new Turns(CHECKS_AT_ONCE_MAX);
  /** By instance id. An app instance has exactly one task. */
  readonly #checked: Map<string, Checked> = new Map();
  readonly #changed: Set<string> = new Set();
  readonly #results: Input[] = [];
  readonly #unlisten: () => void;
  readonly #warn: Warn;
  #isStopped = false;

  constructor(options: CheckerOptions) {
    this.#options = options;
    const { services, logger, clock } = options;
    this.#warn = throttledWarnings(logger, () => clock.wallMs());
    this.#unlisten = services.listen(({ eventType, instanceId }) => {
      if (eventType === "instance_changed_event" && typeof instanceId === "string") this.#note(instanceId);
    });
    const state = services.state();
    for (const id of state.instances.keys()) this.#look(id, state);
  }

  stop(): void {
    this.#isStopped = true;
    this.#unlisten();
    for (const id of [...this.#checked.keys()]) this.#forget(id);
  }

  #note(instanceId: string): void {
    this.#changed.add(instanceId);
    if (this.#changed.size > 1) return;
    this.#options.clock.after(CHANGES_MS, () => {
      if (this.#isStopped) return;
      const state = this.#options.services.state();
      for (const id of this.#changed) this.#look(id, state);
      this.#changed.clear();
    });
  }

  #look(id: string, state: ServicesState): void {
    const instance = state.instances.get(id);
    const task = instance?.condition === "Running" ? Object.values(instance.tasks)[0] : undefined;
    const checked = this.#checked.get(id);
    if (checked?.taskId === task?.id && checked?.agentAddress === instance?.place?.address) return;
    this.#forget(id);
    const spec = state.versions.get(instance?.specId ?? "")?.get(instance?.specVersion ?? "");
    if (instance !== undefined && task !== undefined && spec !== undefined) this.#begin(instance, task, spec);
  }

  #forget(id: string): void {
    const checked = this.#checked.get(id);
    if (checked === undefined) return;
    checked.isOver = true;
    for (const timer of checked.timers) timer.cancel();
    this.#checked.delete(id);
  }

  #begin({ id, specId, place }: Instance, task: InstanceTask, spec: RunSpec): void {
    if (place === undefined) return;
    const health = healthQuestions(spec, task, place);
    const readiness = task.isReady === true ? [] : readinessQuestions(spec, task, place);
    if (health.length + readiness.length === 0) return;
    const checked: Checked = {
      appId: specId,
      taskId: task.id,
      agentAddress: place.address,
      timers: new Set(),
      isOver: false,
    };
    this.#checked.set(id, checked);
    for (const question of health) {
      const { intervalMs, graceMs } = question;
      const known = new CheckHealth(task, question);
      const asked = { checked, known, question };
      const newMs = graceMs > 0 ? FIRST_CHECKS_MS_MIN : intervalMs;
      const firstMs = known.isUp ? this.#share(intervalMs) : newMs;
      this.#later(checked, firstMs, () => this.#askHealth(asked, 1));
    }
    if (readiness.length > 0)
      this.#later(checked, FIRST_CHECKS_MS_MIN, () => this.#askReadiness(checked, readiness, 1));
  }

  async #askHealth(asked: Asked, attempt: number): Promise<void> {
    const { checked, known, question } = asked;
    const wasUp = known.isUp;
    const answer = await this.#turns.take(() => this.#options.ask(question));
    if (checked.isOver) return;
    const verdict = known.take(answer, this.#options.clock.wallMs());
    const result = { kind: "health", taskId: checked.taskId, check: question.check } as const;
    if (verdict.kind === "healthy") this.#tell({ ...result, isHealthy: true });
    else if (verdict.kind === "unhealthy") {
      const { cause, isGivenUp } = verdict;
      this.#tell({ ...result, isHealthy: false, cause, isGivenUp });
      this.#logFailure("health-check.failed", checked, question, cause);
    }
    this.#later(checked, this.#delay(asked, wasUp, verdict, attempt), () =>
      this.#askHealth(asked, attempt + 1),
    );
  }

  /**
   * Delay until the next probe: short during startup, random once after the first success, and then the check's
   * interval.
   */
  #delay({ known, question }: Asked, wasUp: boolean, { kind }: Verdict, attempt: number): number {
    const { intervalMs } = question;
    if (known.isUp) return wasUp ? intervalMs : this.#share(intervalMs);
    return kind === "nothing" ? soon(attempt, intervalMs) : intervalMs;
  }

  async #askReadiness(
    checked: Checked,
    questions: readonly ReadinessQuestion[],
    attempt: number,
  ): Promise<void> {
    const answers = await Promise.all(
      questions.map((question) => this.#turns.take(() => this.#options.ask(question))),
    );
    if (checked.isOver) return;
    const isReady = answers.every(
      (answer, i) => answer.kind === "status" && questions[i]?.readyStatuses.includes(answer.status),
    );
    if (isReady || attempt === 1) this.#tell({ kind: "readiness", taskId: checked.taskId, isReady });
    if (isReady) return;
    for (const [at, question] of questions.entries()) {
      const answer = answers[at];
      // Refused connections are normal during startup, so only probes at the full interval are logged.
      if (answer?.kind !== "none" || soon(attempt, question.intervalMs) < question.intervalMs) continue;
      this.#logFailure("readiness-check.failed", checked, question, answer.why);
    }
    const intervalMs = minOf(questions.map((question) => question.intervalMs));
    this.#later(checked, soon(attempt, intervalMs), () =>
      this.#askReadiness(checked, questions, attempt + 1),
    );
  }

  #logFailure(event: string, { appId, taskId }: Checked, question: Question, error: string): void {
    this.#warn(`${event} ${appId}`, event, { app: appId, taskId, address: addressText(question), error });
  }

  #later(checked: Checked, delayMs: number, action: () => Promise<void>): void {
    const timer = this.#options.clock.after(delayMs, () => {
      checked.timers.delete(timer);
      void action();
    });
    checked.timers.add(timer);
  }

  /** Returns a random fraction of the interval. */
  #share(intervalMs: number): number {
    return (intervalMs * this.#options.random.uint32()) / 2 ** 32;
  }

  #tell(result: Input): void {
    this.#results.push(result);
    if (this.#results.length > 1) return;
    this.#options.clock.after(RESULTS_MS, () => {
      const results = this.#results.splice(0);
      if (!this.#isStopped) for (const each of results) this.#options.tell(each);
    });
  }
}

/** Exponential backoff between probes until the first success. */
function soon(attempt: number, intervalMs: number): number {
  return Math.min(FIRST_CHECKS_MS_MIN * 2 ** attempt, intervalMs);
}
