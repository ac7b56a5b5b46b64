// What the core of the jobs needs of others: time, a calendar, a place for each task, the scheduler's connection and the store.

import type { Offer, TaskStatus } from "../../../contract/types.ts";
import type { Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { RuntimePorts, SchedulerAction } from "../../runtime/core.ts";
import type { OfferRest } from "../../services/parts.ts";
import type { JobDefinition, Schedule, Work } from "../definitions/types.ts";
import type { Kept } from "./kept.ts";
import type { Job, JobsState, Run } from "./model.ts";

export interface JobsPorts extends RuntimePorts<Kept> {
  readonly calendar: Calendar;
  readonly place: PlaceTask;
}

export interface Calendar {
  /** The first time of the schedule after that moment; undefined if there is none. */
  next(schedule: Schedule, afterMs: number): number | undefined;
  /** The last one that is not after `beforeMs`, but after `afterMs`. */
  last(schedule: Schedule, afterMs: number, beforeMs: number): number | undefined;
  /** An interval without a start begins now. */
  begin(schedule: Schedule, nowMs: number): Schedule;
  /** `20261224180000`: in UTC. */
  stamp(ms: number): string;
}

export type PlaceTask = (offer: OfferRest, request: TaskToPlace) => TaskPlacement;

export interface TaskToPlace {
  readonly taskId: string;
  readonly jobId: string;
  readonly runId: string;
  readonly index: number;
  readonly attempt: number;
  readonly work: Work;
  /** The time of its schedule, for a run that has one. */
  readonly scheduledAt?: number;
  /** When the run was created. */
  readonly createdAt?: number;
  /** The job's label `owner`. */
  readonly owner?: string | undefined;
}

export type TaskPlacement =
  | { readonly kind: "refused" }
  | {
      readonly kind: "placed";
      readonly operations: Extract<SchedulerAction, { kind: "accept" }>["operations"];
      readonly rest: OfferRest;
    };

export type JobsInput =
  | { readonly kind: "subscribed"; readonly frameworkId: string }
  | { readonly kind: "offers"; readonly offers: readonly Offer[] }
  /** To be acknowledged when the promise of `take` has resolved. */
  | { readonly kind: "status"; readonly status: TaskStatus };

/** The jobs while they are active. What is asked for resolves when it is kept. */
export interface RunningJobs {
  /** Only to be read. */
  state(): JobsState;
  take(input: JobsInput): Promise<void>;
  /** @param mode whether there may be one, must be one, or both are well */
  define(definition: JobDefinition, mode: "create" | "replace" | "either"): Promise<Result<Job, JobRefusal>>;
  remove(jobId: string, options?: { readonly stopRuns?: boolean }): Promise<Result<Job, JobRefusal>>;
  /** @param args appended to the command of this run */
  start(jobId: string, args?: readonly string[]): Promise<Result<Run, JobRefusal>>;
  /** Counts as a run that has succeeded, also for the jobs that depend on it. */
  markSucceeded(jobId: string): Promise<Result<Job, JobRefusal>>;
  /** Ended runs stay as they are. */
  stopRun(jobId: string, runId: string): Promise<Result<Run, JobRefusal>>;
  /** Records the request in the audit log with the write that follows from `act`, which calls one method of this object. */
  onBehalfOf<Value>(request: UserRequest, act: () => Value): Value;
  /** When the schedule is due next; undefined if it is not any more. */
  next(job: Job, schedule: Schedule): number | undefined;
  /** No timer runs and nothing leaves after it. */
  stop(cause?: Error): void;
}

export type JobRefusal =
  | { readonly kind: "exists" }
  | { readonly kind: "no-job" }
  | { readonly kind: "no-run" }
  | { readonly kind: "runs" }
  | { readonly kind: "has-dependents"; readonly dependents: readonly string[] }
  | { readonly kind: "unknown-dependencies"; readonly ids: readonly string[] }
  | { readonly kind: "cycle"; readonly ids: readonly string[] };
