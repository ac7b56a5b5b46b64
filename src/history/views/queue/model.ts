// The rows of `tepui queue` and of the Pending page.

import type { WaitReport } from "../../../explain/queue/queue-report-model.ts";
import type { WaitReason } from "../../../placement/reason.ts";
import type { Page } from "../paginate.ts";

/** Times are Unix milliseconds. */
export type QueueRow = {
  /** From 1, in the whole cluster's queue. Null if the framework has not stated the work as demand. */
  readonly position: number | null;
  readonly kind: "service" | "job" | "container" | "kubernetes" | "framework";
  readonly name: string;
  /** The name that `tepui why` reports: a job's id, and otherwise `name`. */
  readonly workload: string;
  /** The id of a job's run, or of another demand. */
  readonly id: string | null;
  readonly frameworkId: string | null;
  readonly role: string;
  /** The user who submitted or created the work. Null without authentication, and for a Kubernetes pod. */
  readonly owner: string | null;
  /** The waiting tasks. Null if the framework does not state them. */
  readonly count: number | null;
  /** Of one task. Memory and disk are in MB. */
  readonly resources: Readonly<Record<string, number>>;
  readonly priority: number | null;
  readonly isGang: boolean;
  readonly isRevocable?: true;
  readonly waitingSince: number | null;
  readonly waitMs: number | null;
  /** `not-stated`, `on-hold` and `predecessor`: the work waits for something else than its turn, which `message` names. */
  readonly reason: WaitReport["kind"] | "not-stated" | "on-hold" | "predecessor";
  /** The deciding cause and its remedy, as `tepui why` prints them. */
  readonly message: string;
  /** The typed form of `message`, with the details. */
  readonly cause?: WaitReason;
  /** For a pod with a position: why kube-scheduler rejects the running nodes. `message` ends with it. */
  readonly note?: string;
  /** Of the next task, if no more work arrives and all tasks use their time limits. Null if it is unknown. */
  readonly expectedStart: number | null;
};

export interface QueuePage extends Page<QueueRow> {
  /** The time to which waits and estimated starts refer. */
  readonly now: number;
  /** The last position, including work that the user may not view. */
  readonly length: number;
  /** What is held for the restart of long-running work that the user may view. Omitted if there is nothing. */
  readonly restartHolds?: readonly (Pick<QueueRow, "kind" | "name" | "workload" | "role" | "resources"> & {
    readonly hosts: readonly string[];
    readonly until: number;
  })[];
}
