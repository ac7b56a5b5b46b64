// How the tasks of a fork behave where the test does not say.
import { workloadInId } from "../../kernel/built-in/task-ids.ts";
import { taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import { asId } from "../../kernel/ids.ts";
import { groupBy } from "../../kernel/lists.ts";
import { declaredReadiness } from "../../state/declarations/readiness.ts";
import { findTask, frameworkOf } from "../../state/lookups.ts";
import type { Task } from "../../state/model.ts";
import { interpretCommand, type TaskBehaviorProvider, taskBehavior } from "../task-behavior.ts";
import type { StartingTask, TaskBehavior } from "../types.ts";
import { type TaskLife, taskKey, taskLives } from "./task-lives.ts";
import { RUN_TIME_ERROR_MS_MAX } from "./limits.ts";
import { hasExited } from "./outside-frameworks.ts";
import { startedAt } from "./recorded-messages.ts";
import type { Recording } from "./recording.ts";

/** Longer than any simulation. */
const UNTIL_KILLED_MS = 100 * 365 * 86_400_000;

export class RecordedBehavior {
  readonly #recording: Recording;
  readonly #lives: ReadonlyMap<string, TaskLife>;
  /** The median run time of each job's successful tasks, by the job's path. */
  readonly #jobRunMs: ReadonlyMap<string, number | undefined>;

  /** @param lives from the entries after the moment */
  constructor(recording: Recording, lives: ReadonlyMap<string, TaskLife>) {
    this.#recording = recording;
    this.#lives = lives;
    this.#jobRunMs = jobRunTimes(recording);
  }

  /** Each field that the test sets replaces the recorded one. */
  under(test: TaskBehaviorProvider): TaskBehaviorProvider {
    return (task) => {
      const stated = test(task);
      const existing = findTask(this.#recording.state, asId(task.framework), asId(task.id));
      const life = this.#lives.get(taskKey(task.framework, task.id));
      if (existing === undefined && life === undefined && task.job === undefined) return stated;
      const recovers = life?.health.at(-1)?.isHealthy === true;
      return {
        ...(stated?.runsFor === undefined && this.#runOf(task, existing, life)),
        ...(existing?.isUnhealthy === true && !recovers && { healthy: false }),
        ...stated,
        ...(existing !== undefined && this.#wasReady(existing) && { readyAfter: 0 }),
      };
    };
  }

  #runOf(task: StartingTask, existing: Task | undefined, life: TaskLife | undefined): TaskBehavior {
    const { state, later } = this.#recording;
    const isRunning = existing !== undefined && existing.state !== "TASK_STAGING";
    const since = isRunning
      ? state.time - Math.max(0, state.wall - startedAt(existing))
      : (life?.runningAt ?? life?.launchedAt);
    const { end } = life ?? {};
    const seenMs =
      since === undefined ? 0 : Math.max(0, (end?.at ?? later.at(-1)?.time ?? state.time) - since);
    // The crash of a service is what a test is about, so the test must state its cause.
    if (end !== undefined && hasExited(end) && task.service === undefined)
      return { runsFor: seenMs, exitCode: end.state === "TASK_FINISHED" ? 0 : taskEndOf(end).exitCode || 1 };
    const usualMs =
      interpretCommand(task.command) === undefined ? this.#jobRunMs.get(task.job ?? "") : undefined;
    const { runMs, exitCode } = taskBehavior(task, () => undefined);
    const expectedMs = Math.min(usualMs ?? runMs, UNTIL_KILLED_MS);
    // The log may show that the task runs longer than expected.
    return { runsFor: seenMs > expectedMs + RUN_TIME_ERROR_MS_MAX ? UNTIL_KILLED_MS : expectedMs, exitCode };
  }

  #wasReady(task: Task): boolean {
    const { state } = this.#recording;
    return (
      task.state === "TASK_RUNNING" &&
      declaredReadiness(state, frameworkOf(state, task.frameworkId), task) === undefined
    );
  }
}

function jobRunTimes({ state, earlier, later }: Recording) {
  const entries = [...earlier, ...later];
  const lives = taskLives(entries);
  const runs = entries.flatMap(({ events }) =>
    events.flatMap((event) => {
      if (event.kind !== "TaskLaunched") return [];
      const { frameworkId, taskId } = event;
      const workload = workloadInId(state.frameworks.get(frameworkId)?.spec ?? { name: "" }, taskId);
      const { runningAt, end } = lives.get(taskKey(frameworkId, taskId)) ?? {};
      if (workload === undefined || runningAt === undefined || end?.state !== "TASK_FINISHED") return [];
      return workload.kind === "job" ? [{ path: workload.path, ms: end.at - runningAt }] : [];
    }),
  );
  const byJob = groupBy(
    runs.sort((a, b) => a.ms - b.ms),
    ({ path }) => path,
  );
  return new Map([...byJob].map(([path, sorted]) => [path, sorted[sorted.length >> 1]?.ms]));
}
