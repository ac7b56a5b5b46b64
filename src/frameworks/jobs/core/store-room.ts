// Whether a job's runs may take more of the store. Schedules and dependencies start runs without a request that a full
// store could refuse, so while there is no room, a job has one run at a time and its history does not grow.

import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import { dueForRemoval } from "../../../kernel/retention/removal.ts";
import type { Supervisor } from "../../runtime/core.ts";
import { type Namespaces, NO_NAMESPACES } from "../../shared/definitions/namespaces.ts";
import {
  FINISHED_TASKS_PER_COUNT,
  NAMESPACE_FINISHED_TASKS_MAX,
  UNPERSISTED_RUNS_CHARACTERS_MAX,
} from "./limits.ts";
import type { JobsState, Run, RunState } from "./model.ts";
import { endOf } from "./submissions/retention.ts";

export function namespaceOfJob(jobId: string): string {
  return namespaceNameOf(pathOfJob(jobId));
}

export class StoreRoom {
  namespaces: Namespaces = NO_NAMESPACES;
  readonly #supervisor: Pick<Supervisor, "storeRefusal"> | undefined;
  /** By namespace: the new runs that the store has not counted yet. */
  readonly #unpersisted = new Map<string, number>();
  /** By namespace: the tasks of the runs that have finished since the last count. */
  readonly #uncounted = new Map<string, number>();

  constructor(supervisor: Pick<Supervisor, "storeRefusal"> | undefined) {
    this.#supervisor = supervisor;
  }

  isFull(jobId: string): boolean {
    return this.#supervisor?.storeRefusal([namespaceOfJob(jobId)]) !== undefined;
  }

  /** Whether a run may start beside the job's active ones. */
  allowsOverlap(jobId: string): boolean {
    const unpersisted = this.#unpersisted.get(namespaceOfJob(jobId)) ?? 0;
    return unpersisted < UNPERSISTED_RUNS_CHARACTERS_MAX && !this.isFull(jobId);
  }

  onCreated(run: Run): void {
    const namespace = namespaceOfJob(run.jobId);
    this.#unpersisted.set(namespace, (this.#unpersisted.get(namespace) ?? 0) + JSON.stringify(run).length);
  }

  /** Returns the ids of the oldest finished runs that no longer fit into the history of the run's namespace. */
  onFinished({ runs }: Pick<JobsState, "runs">, { run, tasks }: RunState): readonly string[] {
    const namespace = namespaceOfJob(run.jobId);
    if (!this.namespaces.policies.has(namespace)) return [];
    const uncounted = (this.#uncounted.get(namespace) ?? 0) + tasks.size;
    this.#uncounted.set(namespace, uncounted % FINISHED_TASKS_PER_COUNT);
    if (uncounted < FINISHED_TASKS_PER_COUNT) return [];
    const finished = [...runs.values()].filter(
      (each) => each.run.end !== undefined && namespaceOfJob(each.run.jobId) === namespace,
    );
    let total = finished.reduce((sum, each) => sum + each.tasks.size, 0);
    // There is no minimum age, because only this bound keeps a namespace's tasks from filling the store of all.
    const rule = { needsRoom: () => total > NAMESPACE_FINISHED_TASKS_MAX };
    return Array.from(
      dueForRemoval(finished, (each) => endOf(run) - endOf(each.run), rule),
      ({ item }) => {
        total -= item.tasks.size;
        return item.run.id;
      },
    );
  }

  onPersisted(): void {
    this.#unpersisted.clear();
  }
}
