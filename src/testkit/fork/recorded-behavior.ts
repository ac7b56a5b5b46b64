// How the tasks of a fork behave where the test does not say.

import { inflateValue } from "../../api/store/inflate.ts";
import type { RunSpec } from "../../frameworks/services/model.ts";
import { findSpec, findVersion, serviceRows } from "../../history/views/services.ts";
import { asId } from "../../kernel/ids.ts";
import { declaredReadiness } from "../../state/declarations/readiness.ts";
import { findTask, frameworkOf } from "../../state/lookups.ts";
import type { ClusterState, Task } from "../../state/model.ts";
import { formatVirtualDuration } from "../durations.ts";
import { checkOptions } from "../options.ts";
import type { Assume } from "../report/notes.ts";
import { declaredBehavior, type TaskBehaviorProvider } from "../task-behavior.ts";
import type { StartingTask, TaskBehavior } from "../types.ts";
import {
  crashForecast,
  type Forecast,
  type JobForecast,
  jobForecast,
  mayEndCrash,
  repeat,
  startupMs,
  UNTIL_KILLED_MS,
} from "./forecasts.ts";
import { RUN_TIME_ERROR_MS_MAX } from "./limits.ts";
import { type RecordedRun, recordedRuns, runsByPath } from "./recorded-runs.ts";
import type { Recording } from "./recording.ts";
import { type TaskLife, taskKey } from "./task-lives.ts";

interface RecordedService {
  readonly spec: RunSpec | undefined;
  readonly startupMs: number | undefined;
  /** Set if that version is crashing at the moment of the fork. */
  readonly crash: Forecast | undefined;
}

const OVERDUE: Forecast = {
  runsFor: UNTIL_KILLED_MS,
  assumption: "that have already run longer than expected run until they are killed",
};

export class RecordedBehavior {
  readonly #recording: Recording;
  readonly #lives: ReadonlyMap<string, TaskLife>;
  readonly #runs: ReadonlyMap<string, RecordedRun>;
  /** These two are by path. */
  readonly #jobs = new Map<string | undefined, JobForecast>();
  readonly #services = new Map<string | undefined, RecordedService>();

  /** @param lives from the entries after the moment */
  constructor(recording: Recording, lives: ReadonlyMap<string, TaskLife>) {
    this.#recording = recording;
    this.#lives = lives;
    this.#runs = recordedRuns(recording, lives);
    for (const [path, runs] of runsByPath(recording, this.#runs.values(), "job"))
      if (path !== undefined) this.#jobs.set(path, jobForecast(runs));
    const ofServices = runsByPath(recording, this.#runs.values(), "service");
    for (const { id, state } of serviceRows(recording.state, inflateValue)) {
      const runs = ofServices.get(id) ?? [];
      const crash = state === "failing" ? crashForecast(runs) : undefined;
      this.#services.set(id, {
        spec: findSpec(recording.state, id, inflateValue),
        startupMs: startupMs(runs),
        crash,
      });
    }
  }

  /** Each field that the test sets replaces the recorded one. Call it once for each run. */
  under(test: TaskBehaviorProvider): TaskBehaviorProvider {
    const upcoming = new Map([...this.#jobs].map(([path, { next }]) => [path, next.values()]));
    return (task, assume, state) => {
      const stated = test(task, assume);
      checkOptions("a task's behavior", stated ?? {});
      const key = taskKey(task.framework, task.id);
      const run = this.#runs.get(key);
      if ((run ?? task.job ?? task.service) === undefined) return stated;
      const existing = findTask(this.#recording.state, asId(task.framework), asId(task.id));
      const next = existing === undefined ? upcoming.get(task.job)?.next().value : undefined;
      const crash = this.#crashOf(task, run === undefined ? state : undefined, assume);
      const recovers = this.#lives.get(key)?.health.at(-1)?.isHealthy === true;
      const wasReady = existing !== undefined && this.#wasReady(existing);
      return {
        ...unlessStated(this.#forecast(task, run, next, crash), stated, assume),
        ...(!wasReady && stated?.readyAfter === undefined && this.#startup(task, assume)),
        ...(existing?.isUnhealthy === true && !recovers && { healthy: false }),
        ...stated,
        ...(wasReady && { readyAfter: 0 }),
      };
    };
  }

  /** @param run the recorded run of this very task @param next the recorded task of its job whose turn it is */
  #forecast(
    task: StartingTask,
    run: RecordedRun | undefined,
    next: Forecast | undefined,
    crash: Forecast | undefined,
  ): Forecast | undefined {
    // If a service starts to crash only after the moment, the cause may be a request that the fork does not repeat.
    if (run?.exit !== undefined && (task.service === undefined || crash !== undefined)) return repeat(run);
    if (run === undefined && crash !== undefined) return crash;
    const declared = declaredBehavior(task);
    const expected =
      declared === undefined
        ? (next ?? this.#jobs.get(task.job)?.rest)
        : { runsFor: Math.min(declared.runMs, UNTIL_KILLED_MS), exitCode: declared.exitCode };
    return expected && (run?.ms ?? 0) > expected.runsFor + RUN_TIME_ERROR_MS_MAX ? OVERDUE : expected;
  }

  /** @param state of the fork, if the task is new */
  #crashOf(
    { service, environment }: StartingTask,
    state: ClusterState | undefined,
    assume: Assume,
  ): Forecast | undefined {
    const { spec, crash } = this.#services.get(service) ?? {};
    if (state === undefined || crash === undefined) return crash;
    const launched = findVersion(state, service ?? "", environment.MARATHON_APP_VERSION, inflateValue);
    if (spec !== undefined && launched !== undefined && !mayEndCrash(spec, launched, crash)) return crash;
    assume("do not repeat the recorded crash if they have another definition, which the log cannot confirm");
    return undefined;
  }

  #startup({ service }: StartingTask, assume: Assume): TaskBehavior {
    const readyAfter = this.#services.get(service)?.startupMs;
    if (!readyAfter) return {};
    assume(`are ready after ${formatVirtualDuration(readyAfter)}, going by their recorded health checks`);
    return { readyAfter };
  }

  #wasReady(task: Task): boolean {
    const { state } = this.#recording;
    return (
      task.state === "TASK_RUNNING" &&
      declaredReadiness(state, frameworkOf(state, task.frameworkId), task) === undefined
    );
  }
}

function unlessStated(
  forecast: Forecast | undefined,
  stated: TaskBehavior | undefined,
  assume: Assume,
): TaskBehavior {
  if (forecast === undefined || stated?.runsFor !== undefined) return {};
  const { assumption, ...behavior } = forecast;
  // With a stated usage, the limits decide whether the task runs out of memory.
  if (behavior.outOfMemory && stated?.usage !== undefined) return {};
  if (stated?.exitCode !== undefined) return { runsFor: behavior.runsFor };
  if (assumption !== undefined) assume(assumption);
  return behavior;
}
