// Whether a job's runs may take more of the store. Schedules and dependencies start runs without a request that a full
// store could refuse, so while there is no room, a job has one run at a time and its history does not grow.
import { namespaceNameOf } from "../../../contract/auth/namespaces.ts";
import { pathOfJob } from "../../../contract/auth/service-rules.ts";
import type { Supervisor } from "../../runtime/core.ts";
import { UNPERSISTED_RUNS_CHARACTERS_MAX } from "./limits.ts";
import type { Run } from "./model.ts";

export function namespaceOfJob(jobId: string): string {
  return namespaceNameOf(pathOfJob(jobId));
}

export class StoreRoom {
  readonly #supervisor: Pick<Supervisor, "storeRefusal"> | undefined;
  /** By namespace: the new runs that the store has not counted yet. */
  readonly #unpersisted = new Map<string, number>();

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

  onPersisted(): void {
    this.#unpersisted.clear();
  }
}
