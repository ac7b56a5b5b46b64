// Nothing runs twice, across failovers, restores and clock steps: a task, a Docker container, a task of a job's run, or an
// occurrence of a schedule.
import type { Event } from "../../../src/state/events.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { CRON } from "../../actors/users/jobs.ts";
import { ownerOf } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("runs-once");

export class RunsOnce {
  readonly #byTask = new Map<string, SimContainer>();
  /** The latest container of each Docker container and of each index of a run. */
  readonly #latest = new Map<string, SimContainer>();
  /** The unit of each task that has started since the last restore. */
  readonly #attempts = new Map<string, string>();
  /** The indexes of runs whose success is in the log. */
  readonly #succeeded = new Set<string>();
  /** The run of each occurrence of the only schedule, by time. */
  readonly #occurrences = new Map<string, string | undefined>();
  /** The agent of each task. */
  readonly #agents = new Map<string, string>();
  /** The tasks whose agent has been marked unreachable. A gang starts again without them. */
  readonly #unreachable = new Set<string>();

  get started(): number {
    return this.#byTask.size;
  }

  /**
   * A restore may lose the results of the earlier attempts.
   * @param wallMs the time on the frameworks' slowest clock, up to which schedules are skipped
   */
  restored(wallMs: number): void {
    this.#attempts.clear();
    this.#succeeded.clear();
    for (const at of this.#occurrences.keys()) if (Date.parse(at) > wallMs) this.#occurrences.delete(at);
  }

  observe(event: Event): void {
    if (event.kind === "TaskLaunched") this.#agents.set(event.taskId, event.agentId);
    if (event.kind === "AgentUnreachable")
      for (const [taskId, agentId] of this.#agents)
        if (agentId === event.agentId) this.#unreachable.add(taskId);
    // A job that is created again starts at its leader's time, which may be behind.
    if (event.kind === "StoreChanged" && event.deleted.includes(`job/${CRON}`)) this.#occurrences.clear();
    if (event.kind !== "TaskStatusUpdated" || event.status.state !== "TASK_FINISHED") return;
    const unit = this.#attempts.get(event.taskId);
    if (unit !== undefined) this.#succeeded.add(unit);
  }

  containerStarted(container: SimContainer): void {
    const { taskId, machine, spec } = container;
    const details = (other?: SimContainer) => () => ({
      taskId,
      machine,
      other: other?.taskId,
      on: other?.machine,
    });
    check(!this.#byTask.has(taskId), "a task starts twice", details(this.#byTask.get(taskId)));
    this.#byTask.set(taskId, container);
    const unit = unitOf(container);
    if (this.#isLeftBehind(container)) return;
    const other = this.#latest.get(unit);
    const isAlone = other?.life.alive !== true || this.#isLeftBehind(other);
    check(isAlone, `a ${ownerOf(container)?.kind} runs twice`, details(other));
    check(!this.#succeeded.has(unit), "a task that has succeeded runs again", details(other));
    this.#latest.set(unit, container);
    // All tasks of a gang start again if one is retried.
    if (spec.environment.RANK === undefined) this.#attempts.set(taskId, unit);
    const { TEPUI_RUN: run, TEPUI_SCHEDULED_AT: at } = spec.environment;
    if (at === undefined) return;
    const first = this.#occurrences.get(at) ?? run;
    check(first === run, "an occurrence of a schedule runs twice", () => ({ at, run, first }));
    this.#occurrences.set(at, run);
  }

  #isLeftBehind({ taskId, spec }: SimContainer): boolean {
    return spec.environment.RANK !== undefined && this.#unreachable.has(taskId);
  }
}

/** What the container is an attempt of. */
function unitOf({ taskId, spec: { layer, environment } }: SimContainer): string {
  const { TEPUI_RUN: run, TEPUI_INDEX: index } = environment;
  return layer?.id ?? (run === undefined ? taskId : `${run}.${index}`);
}
