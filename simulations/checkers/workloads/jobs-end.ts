// Fair share lets every job end. A simulation is too short to watch a job starve, so this checks the bounds that rule it
// out: a task keeps its time limit unless it has opted in, and each attempt gets more time than all earlier ones together.
import type { Event } from "../../../src/state/events.ts";
import { type Check, createCheck } from "../check.ts";
import type { SeenTask } from "./seen.ts";
import type { ClusterView } from "./view.ts";

const check: Check = createCheck("jobs-end");

export class JobsEnd {
  readonly #view: ClusterView;
  /** By task id: how long each victim had run when it was chosen. */
  readonly #chosenAfterMs = new Map<string, number>();
  /** By run and index. */
  readonly #lostMs = new Map<string, number>();

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Sees the state before the event. */
  observe(event: Event): void {
    if (event.kind === "TaskStatusUpdated" && event.status.state === "TASK_KILLED")
      this.#killed(event.taskId);
    if (event.kind !== "PreemptionStarted") return;
    for (const { reason, taskIds } of event.preemption.victims)
      for (const task of taskIds.flatMap((id) => this.#view.task(id) ?? [])) {
        if (task.work?.kind !== "job" || task.kill !== null || reason?.kind === "time-limit") continue;
        const ranMs = this.#view.nowMs - task.launchedMs;
        this.#chosenAfterMs.set(task.id, ranMs);
        if (reason?.kind === "fair-share") this.#checkVictim(task, ranMs);
      }
  }

  #checkVictim({ id, work }: SeenTask, ranMs: number): void {
    const lostMs = this.#lostMs.get(slotOf(id)) ?? 0;
    const details = () => ({ id, ranMs, lostMs, work });
    const promisedMs = work?.backfill === true ? 0 : (work?.timeLimitSeconds ?? 0) * 1_000;
    check(ranMs >= promisedMs, "fair share preempts a task within its time limit", details);
    check(ranMs >= lostMs, "fair share gives an attempt less time than the earlier ones", details);
  }

  #killed(id: string): void {
    const ranMs = this.#chosenAfterMs.get(id);
    if (ranMs === undefined || this.#view.task(id)?.preempted === undefined) return;
    this.#lostMs.set(slotOf(id), (this.#lostMs.get(slotOf(id)) ?? 0) + ranMs);
  }
}

function slotOf(taskId: string): string {
  return taskId.slice(0, taskId.lastIndexOf("."));
}
