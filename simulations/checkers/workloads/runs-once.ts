// Nothing runs twice, across failovers, restores and clock steps: a task, a Docker container, a task of a job's run, or an
// occurrence of a schedule.
import type { Event } from "../../../src/state/events.ts";
import { isTerminal } from "../../../src/state/statuses.ts";
import type { SimContainer } from "../../../src/testkit/virtual/sim-runtime.ts";
import { CRON } from "../../actors/users/jobs.ts";
import { ownerOf } from "../../actors/users/objects.ts";
import { type Check, createCheck } from "../check.ts";

const check: Check = createCheck("runs-once");

export class RunsOnce {
  readonly #byTask = new Map<string, SimContainer>();
  /** The containers that may be running, of each Docker container and of each index of a run. */
  readonly #running = new Map<string, readonly SimContainer[]>();
  /** The unit of each task whose result no restore may lose. */
  readonly #attempts = new Map<string, string>();
  /** The indexes of runs whose success is in the log. */
  readonly #succeeded = new Set<string>();
  /** The run of each occurrence of the only schedule, by time. */
  readonly #occurrences = new Map<string, string | undefined>();
  /** The agent of each task that has neither ended nor been unreachable. */
  readonly #agents = new Map<string, string>();
  /** The position of each task's launch among all launches. */
  readonly #launches = new Map<string, number>();
  /** The number of launches at the time when each task became unreachable. */
  readonly #unreachable = new Map<string, number>();

  get started(): number {
    return this.#byTask.size;
  }

  /**
   * A restore may lose the results of the attempts that have ended, and of the runs that the backup lacks.
   * @param wallMs the time on the frameworks' slowest clock, up to which schedules are skipped
   */
  restored(wallMs: number, isInBackup: (runId: string) => boolean): void {
    for (const [taskId, { life, spec }] of this.#byTask) {
      const run = spec.environment.TEPUI_RUN;
      if (!life.alive || run === undefined || !isInBackup(run)) this.#attempts.delete(taskId);
    }
    this.#succeeded.clear();
    for (const at of this.#occurrences.keys()) if (Date.parse(at) > wallMs) this.#occurrences.delete(at);
  }

  observe(event: Event): void {
    this.#trackReachability(event);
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
    const running = (this.#running.get(unit) ?? []).filter(({ life }) => life.alive);
    // The launch of the older attempt can reach its agent late.
    const other = running.find(
      (each) => !this.#mayReplace(container, each) && !this.#mayReplace(each, container),
    );
    check(other === undefined, `a ${ownerOf(container)?.kind} runs twice`, details(other));
    check(!this.#succeeded.has(unit), "a task that has succeeded runs again", details());
    this.#running.set(unit, [...running, container]);
    // All tasks of a gang start again if one is retried.
    if (spec.environment.RANK === undefined) this.#attempts.set(taskId, unit);
    const { TEPUI_RUN: run, TEPUI_SCHEDULED_AT: at } = spec.environment;
    if (at === undefined) return;
    const first = this.#occurrences.get(at) ?? run;
    check(first === run, "an occurrence of a schedule runs twice", () => ({ at, run, first }));
    this.#occurrences.set(at, run);
  }

  #trackReachability(event: Event): void {
    if (event.kind === "TaskLaunched") {
      this.#agents.set(event.taskId, event.agentId);
      this.#launches.set(event.taskId, this.#launches.size);
    }
    if (event.kind === "TaskStatusUpdated" && isTerminal(event.status.state))
      this.#agents.delete(event.taskId);
    if (event.kind !== "AgentUnreachable") return;
    for (const [taskId, agentId] of this.#agents) {
      if (agentId !== event.agentId) continue;
      this.#agents.delete(taskId);
      this.#unreachable.set(taskId, this.#launches.size);
    }
  }

  /** The only permitted overlap: a gang's container without mounts was unreachable before its successor was launched. */
  #mayReplace(successor: SimContainer, { taskId, spec }: SimContainer): boolean {
    const { environment, image, volumes = [], mounts = [] } = spec;
    if (environment.RANK === undefined || image === undefined || volumes.length + mounts.length > 0)
      return false;
    const since = this.#unreachable.get(taskId);
    return since !== undefined && since <= (this.#launches.get(successor.taskId) ?? this.#launches.size);
  }
}

/** What the container is an attempt of. */
function unitOf({ taskId, spec: { layer, environment } }: SimContainer): string {
  const { TEPUI_RUN: run, TEPUI_INDEX: index } = environment;
  return layer?.id ?? (run === undefined ? taskId : `${run}.${index}`);
}
