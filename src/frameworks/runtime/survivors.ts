// After a restore, agents run tasks and hold volumes that a framework's store lacks. These types describe them to a core.
import type { ExecutorInfo, Offer, TaskInfo } from "../../contract/types.ts";

/** The store key of a `Finding` is this prefix and the task id. */
export const FINDING_PREFIX = "survivor/";
/** The value of this store key is the revision of the latest restore after which the framework has adopted its tasks. */
export const RESTORE_KEY = "restore";

/** A task that was launched after the backup. */
export interface Survivor {
  readonly info: TaskInfo;
  readonly executor?: ExecutorInfo;
  readonly role: string;
  /** When the masters learned of it, in wall-clock milliseconds. */
  readonly launchedAt: number;
  /** Describes the task's agent. It cannot be accepted. */
  readonly agent: Offer;
  /** The task was an orphan until a user defined its owner again. */
  readonly isClaimed?: true;
}

export interface Survivors {
  /** Without orphans. */
  readonly tasks: readonly Survivor[];
  /** The tasks on `agents` that have succeeded since. The core still gets their status updates. */
  readonly finished?: readonly Survivor[];
  /** The agents that have not been inspected yet. Their resources are their persistent volumes. */
  readonly agents: readonly Offer[];
  /** The ids of all tasks of the framework that are neither terminal nor unreachable. */
  readonly live: ReadonlySet<string>;
}

/**
 * - `adopted`: the task runs what its owner's definition says.
 * - `changed`: it is adopted, but runs a definition that was lost.
 * - `orphan`: the store lacks its owner. The task keeps running, and the core gets none of its status updates.
 */
export interface Finding {
  readonly state: "adopted" | "changed" | "orphan";
  /** Such as `service` or `Kubernetes cluster`. */
  readonly kind: string;
  readonly owner: string;
}

/** The kind of owner that cannot be defined again, so that its orphans are never adopted. */
export const SUBMISSION_KIND = "submission";

export interface Adopter {
  /** Must be cheap: it is repeated for each orphan until its owner exists. */
  classify(task: Survivor, live: Survivors["live"]): Finding;
  /** Takes over the tasks and volumes that the core lacks. Idempotent. Resolves when the changes are persisted. */
  adopt(survivors: Survivors): Promise<void>;
}

/** The latest restore of the masters. */
export interface Restore {
  /** Greater than any counter that was issued before the restore. A multiple of `COUNTER_STEP`. */
  readonly counterBase: number;
  /** The times of the backup and of the restore, in wall-clock milliseconds. */
  readonly backupAt: number;
  readonly at: number;
  /** The store has not been adjusted to the restore yet. */
  readonly isNew: boolean;
}

const COUNTER_STEP = 1_000_000;
/** A restore's revision is a time in microseconds, and no count gets this far. */
const COUNTER_BASE_MIN = 1e14;

export function counterBaseOf(revision: number): number {
  return Math.ceil(revision / COUNTER_STEP) * COUNTER_STEP;
}

/** Splits the number at the end of a task id into the launch count and the base that a restore has added. */
export function splitCounter(number: number): { readonly count: number; readonly idBase?: number } {
  if (number < COUNTER_BASE_MIN) return { count: number };
  const count = number % COUNTER_STEP;
  return { count, idBase: number - count };
}

/** The value of a task's environment variable, unless it is a secret. */
export function variableOf({ info, executor }: Survivor, name: string): string | undefined {
  const { environment } = info.command ?? executor?.command ?? {};
  return environment?.variables?.find((each) => each.name === name)?.value;
}
