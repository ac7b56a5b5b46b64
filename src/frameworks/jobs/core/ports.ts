// The interfaces of the jobs core: its dependencies (clock, calendar, task placement, scheduler connection, store) and
// its API.

import type { VolumeListing } from "../../../contract/named-volumes.ts";
import type { Offer, TaskStatus } from "../../../contract/types.ts";
import type { Address } from "../../../kernel/address.ts";
import type { Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { RuntimePorts, SchedulerAction } from "../../runtime/core.ts";
import type { Quarantine } from "../../runtime/records/quarantine.ts";
import type { Adopter, Restore } from "../../runtime/survivors.ts";
import type { OpenOffer } from "../../sdk/placement/offer.ts";
import type { Demand } from "../../sdk/pure.ts";
import type { Namespaces } from "../../shared/definitions/namespaces.ts";
import type { ImagePin } from "../../shared/tasks/image-pin.ts";
import type { FindSecretVersion } from "../../shared/tasks/secrets.ts";
import type { RunUpdate, Submission } from "../definitions/run-requests.ts";
import type { JobDefinition, RunParameters, RunSpec, Schedule } from "../definitions/types.ts";
import type { Job, JobsView, Run } from "./model.ts";
import type { JobsStoreEntry } from "./store-entries.ts";

export interface JobsPorts extends RuntimePorts<JobsStoreEntry> {
  readonly calendar: Calendar;
  readonly place: PlaceTask;
  /** If absent, no secret is pinned. */
  readonly secretVersion?: FindSecretVersion;
  /** Asks the masters to raise the time limit of running tasks. It rejects with their reason. */
  extendTasks?(request: {
    readonly frameworkId: string;
    readonly taskIds: readonly string[];
    readonly timeLimitSeconds: number;
  }): Promise<void>;
  /** A replay gives a new run the id that it had in the log, because ids order the runs of one millisecond. */
  recordedRunId?(jobId: string, cause: Run["cause"]): string | undefined;
}

export interface Calendar {
  /** Returns the first occurrence after `afterMs`, or undefined if there is none. */
  next(schedule: Schedule, afterMs: number): number | undefined;
  /** Returns the last occurrence in the range (`afterMs`, `beforeMs`]. */
  last(schedule: Schedule, afterMs: number, beforeMs: number): number | undefined;
  /** Sets the start of an interval that has none to `nowMs`. */
  resolveStart(schedule: Schedule, nowMs: number): Schedule;
  /** Formats a UTC time as `20261224180000`. */
  formatTimestamp(ms: number): string;
}

export type PlaceTask = (offer: OpenOffer, request: TaskToPlace, wallMs: number) => TaskPlacement;

export interface TaskToPlace {
  readonly taskId: string;
  readonly jobId: string;
  readonly runId: string;
  readonly index: number;
  readonly attempt: number;
  readonly work: RunSpec;
  /** The scheduled time, if a schedule triggered the run. */
  readonly scheduledAt?: number;
  /** When the run was created. */
  readonly createdAt?: number;
  /** The user whose usage the task counts toward. */
  readonly createdBy?: string | undefined;
  /** The job's `owner` label. */
  readonly owner?: string | undefined;
  /** The job's label TEPUI_TOP_GROUP. */
  readonly topGroup?: string | undefined;
  /** The job's label TEPUI_FORWARD_LOGS. */
  readonly forwardLogs?: string | undefined;
  /** For how long the preempted attempts ran. */
  readonly lostSeconds?: number | undefined;
  /** Absent if each agent runs its own copy of the tag. */
  readonly imagePin?: ImagePin;
  /** The addresses of a gang's tasks, by index. */
  readonly peers?: readonly Address[];
}

export type TaskPlacement =
  | { readonly kind: "rejected" }
  | {
      readonly kind: "placed";
      readonly operations: Extract<SchedulerAction, { kind: "accept" }>["operations"];
      readonly remaining: OpenOffer;
      /** Where the other tasks of its gang reach the task. */
      readonly address?: Address;
    };

export type JobsInput =
  | { readonly kind: "namespaces"; readonly namespaces: Namespaces }
  | { readonly kind: "subscribed"; readonly frameworkId: string }
  | {
      readonly kind: "offers";
      readonly offers: readonly Offer[];
      readonly volumes?: VolumeListing | undefined;
    }
  /** Acknowledge the update after the promise from `handle` has resolved. */
  | { readonly kind: "status"; readonly status: TaskStatus };

/** The jobs core on the leader. A write resolves after it has been persisted. */
export interface RunningJobs {
  /** The jobs that `state` lacks although they exist. */
  readonly quarantine?: Quarantine | undefined;
  readonly restore?: Restore | undefined;
  /** Callers must not modify the result. */
  state(): JobsView;
  handle(input: JobsInput): Promise<void>;
  readonly adopter: Adopter;
  /** Whether the next offers need the list of named volumes. */
  needsVolumes(): boolean;
  demand(): readonly Demand[];
  /** @param mode "create" fails if the job exists, "replace" fails if it does not, and "upsert" allows both */
  define(
    definition: JobDefinition,
    mode: "create" | "replace" | "upsert",
  ): Promise<Result<Job, JobRejection>>;
  remove(jobId: string, options?: { readonly stopRuns?: boolean }): Promise<Result<Job, JobRejection>>;
  start(jobId: string, parameters?: RunParameters): Promise<Result<Run, JobRejection>>;
  submit(submission: Submission): Promise<Result<Run, JobRejection>>;
  /** The time limit also applies to the running tasks, and all else only to the waiting ones. */
  update(run: Pick<Run, "id" | "jobId">, update: RunUpdate): Promise<Result<Run, JobRejection>>;
  /** Deletes a finished submission. */
  removeSubmission(run: Pick<Run, "id" | "jobId">): Promise<Result<Run, JobRejection>>;
  /** Whether the masters have removed a directory that was uploaded for the run. */
  lacksUpload?(run: Run): Promise<boolean>;
  /** Repeats the tasks of the run that have not succeeded. */
  retry(run: Pick<Run, "id" | "jobId">, retry: Retry): Promise<Result<Run, JobRejection>>;
  /** Records a successful run without running anything, and triggers dependent jobs. */
  markSucceeded(jobId: string): Promise<Result<Job, JobRejection>>;
  /** Does nothing if the run has finished. */
  stopRun(jobId: string, runId: string): Promise<Result<Run, JobRejection>>;
  /** Records the request in the audit log with the write that follows from `act`, which calls one method of this object. */
  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value;
  /** Returns the schedule's next run time, or undefined if it is disabled or exhausted. */
  next(job: Job, schedule: Schedule): number | undefined;
  /** Cancels the timer. Nothing is persisted or sent afterwards. */
  stop(cause?: Error): void;
}

export interface Retry {
  /** The run's spec from now on. */
  readonly work: RunSpec;
  /** Also repeats the tasks that succeeded. */
  readonly all: boolean;
}

export type JobRejection =
  | { readonly kind: "cannot-retry" | "conflict"; readonly reason: string }
  | { readonly kind: "already-exists" }
  | { readonly kind: "job-not-found" }
  | { readonly kind: "run-not-found" }
  | { readonly kind: "has-active-runs" }
  | { readonly kind: "invalid"; readonly path: string; readonly error: string }
  | { readonly kind: "has-dependents"; readonly dependents: readonly string[] }
  | { readonly kind: "unknown-dependencies"; readonly ids: readonly string[] }
  | { readonly kind: "cycle"; readonly ids: readonly string[] };
