// The in-memory state of the jobs framework: jobs, runs and tasks. Records are immutable and persisted individually.
// The maps that hold them are mutable, and only the core modifies them.

import type { EndCode } from "../../../kernel/declarations/end-code.ts";
import type { KillReason } from "../../../kernel/declarations/kill-cause.ts";
import type { LaunchFailureCode, TaskEnd } from "../../../kernel/declarations/launch-failure.ts";
import type { Skip } from "../../../kernel/declarations/skips.ts";
import type { OfferControl } from "../../runtime/offer-control.ts";
import type { Reconciler } from "../../runtime/reconciler.ts";
import type { Skewed } from "../../runtime/steady-time.ts";
import type { Demand } from "../../sdk/pure.ts";
import type { JobDefinition, RunSpec } from "../definitions/types.ts";

/** The state as the API reads it. A client's view hides and redacts entries. */
export interface JobsView extends Omit<JobsState, "jobs" | "runs" | "dependents"> {
  readonly jobs: ReadonlyMap<string, Job>;
  readonly runs: ReadonlyMap<string, RunState>;
  readonly dependents: ReadonlyMap<string, Set<string>>;
}

export interface JobsState {
  frameworkId?: string;
  readonly jobs: Map<string, Job>;
  readonly runs: Map<string, RunState>;
  /** Run ids by job, oldest first. Includes deleted jobs that still have active runs, but no submissions. */
  readonly runsByJob: Map<string, Set<string>>;
  /** By job: the jobs that depend on it. */
  readonly dependents: Map<string, Set<string>>;
  /** By run: the submissions that wait for it. */
  readonly successors: Map<string, Set<string>>;
  /** By job: its unfinished runs that have `replaces`. */
  readonly replacements: Map<string, Set<string>>;
  /** By owner: the ids of the finished submissions, in the order in which they finished. */
  readonly finishedSubmissions: Map<string | undefined, Set<string>>;
  /** When `expiredRuns` next visits the jobs, in steady time. */
  nextHistoryCheckMs?: number;
  readonly waiting: RunQueue;
  /** The roles of the waiting runs. It may have further roles until the next offer or timer. */
  wantedRoles: Set<string>;
  readonly offerControl: OfferControl;
  readonly reconciler: Reconciler;
  /** A min-heap by steady time. Obsolete alarms are ignored when they fire. */
  readonly alarms: Alarm[];
  /** The alarms of schedules, which follow wall time. */
  readonly scheduleAlarms: Alarm[];
  /** The id of the newest run. */
  lastRunId: string;
  /** The tasks of deleted runs, whose store keys are still to be deleted. */
  readonly orphanedTasks: { readonly runId: string; readonly index: number }[];
}

export interface Job {
  readonly definition: JobDefinition;
  readonly progress: JobProgress;
}

/** Persisted separately from the definition, because it changes with every run. */
export interface JobProgress {
  /** The checkpoint of each schedule: every occurrence up to this time has been run or skipped. */
  readonly schedules: Readonly<Record<string, number>>;
  /** The dependencies that have succeeded since the job's last run. */
  readonly met: readonly string[];
  /** Their ids with those of their successful runs. */
  readonly metRuns?: readonly (readonly [string, string])[];
  readonly successCount: number;
  /** Includes the stopped runs, as in Metronome. */
  readonly failureCount: number;
  readonly stoppedCount?: number;
  /** The tasks that ran out of memory. */
  readonly oomKills?: number;
  readonly lastSuccessAt?: number;
  readonly lastFailureAt?: number;
  readonly skips?: readonly Skip[];
  /** The principal that created the job. Absent without authentication. */
  readonly createdBy?: string;
  /** The principal that stored the current definition. */
  readonly definedBy?: string;
}

/** One run of a job, or a submission. Unless noted, the times of runs and tasks are wall clock milliseconds. */
export interface Run extends Skewed {
  /** The creation timestamp in seconds, or the previous run's if that is later, followed by five random characters. */
  readonly id: string;
  readonly jobId: string;
  /** A one-off run that belongs to no job. Its `jobId` is only a name, which a job and other submissions may also have. */
  readonly isSubmission?: true;
  /** The job's run spec when the run was created, with the later updates of the run. */
  readonly work: RunSpec;
  readonly createdAt: number;
  readonly cause: RunCause;
  /** The owner: the principal that requested the run, or else the creator of the job. */
  readonly createdBy?: string;
  /** The run fails if no task has been launched by this time, which is NO_DEADLINE by default. */
  readonly launchBy: number;
  /** Set if the run was active across a restore: the `idBase` of its next attempts. */
  readonly idBase?: number;
  /** The digest that the tag of its image is pinned to. */
  readonly imageDigest?: string;
  /** The runs that this run replaces, or that write to its volumes. It starts after they have finished. */
  readonly replaces?: readonly string[];
  /** The runs that have yet to succeed before this submission starts. Never empty. */
  readonly after?: readonly string[];
  /** The run launches no tasks until it is released. */
  readonly hold?: { readonly by?: string };
  /** From the creation until the end of `after` or `hold`. This time does not count as waiting in the queue. */
  readonly deferredMs?: number;
  /** Set when the run is being stopped. It finishes when its last task has terminated. */
  readonly stopping?: RunResult;
  /** With `stopping`: why its tasks are killed. */
  readonly kill?: KillReason;
  readonly end?: RunResult & { readonly at: number };
}

export type RunCause =
  | { readonly kind: "request" }
  | { readonly kind: "schedule"; readonly scheduleId: string; readonly at: number }
  | { readonly kind: "dependencies" };

export interface RunResult {
  readonly outcome: "succeeded" | "failed" | "stopped";
  readonly message?: string;
  /** Why it failed. Older releases did not record it. A stopped run has its cause in `kill`. */
  readonly cause?: EndCode;
}

/** A run with its tasks and derived counters. */
export interface RunState {
  run: Run;
  /** By index. Indexes from `tasks.size` on have never been launched. */
  readonly tasks: Map<number, Task>;
  /** The number of tasks that are launched and not terminal. */
  live: number;
  /** The number of tasks that are terminal and will not be retried. */
  finished: number;
  failed: number;
  /** The indexes of tasks whose retry backoff has elapsed. */
  readonly ready: Set<number>;
}

/** The skew is that of `launchedAt`, and of `retryAt` once the attempt has ended. */
export interface Task extends Skewed, TaskEnd {
  readonly index: number;
  /** The attempt number, which is the last part of the task id. */
  readonly attempt: number;
  /**
   * Added to the attempt number in the task id, because a restore loses the count of the latest attempts, and a launch that
   * never started uses up an id but no attempt.
   */
  readonly idBase?: number;
  /** The latest launch never started, so the next one is the same attempt. */
  readonly isUnstarted?: true;
  /** The failed attempts that count toward the retry limit. */
  readonly failures: number;
  /** The consecutive launches that never reached an agent. */
  readonly lost: number;
  /** The attempts that were preempted. Absent if there were none. */
  readonly preemptions?: number;
  /** For how long those attempts ran, in whole seconds. */
  readonly lostSeconds?: number;
  /** The attempts that a drain ended. Absent if there were none. */
  readonly drains?: number;
  readonly phase: TaskPhase;
  /** The Mesos task state of the latest attempt. */
  readonly state: string;
  readonly message?: string;
  readonly launchFailure?: LaunchFailureCode;
  readonly agentId: string;
  readonly host: string;
  readonly agentName?: string;
  readonly launchedAt: number;
  readonly startedAt?: number;
  readonly endedAt?: number;
  /** In phase `waiting`: the earliest time to retry. */
  readonly retryAt?: number;
  /** When the task's agent became unreachable, in steady time. */
  readonly unreachableSince?: number;
}

/** `live`: launched and not known to be terminal. `waiting`: to be retried. */
export type TaskPhase = "live" | "waiting" | "succeeded" | "failed" | "stopped";

export type Alarm =
  | { readonly at: number; readonly kind: "schedule"; readonly jobId: string; readonly scheduleId: string }
  | { readonly at: number; readonly kind: "launch-deadline"; readonly runId: string }
  | { readonly at: number; readonly kind: "predecessors"; readonly runId: string }
  | { readonly at: number; readonly kind: "retry"; readonly runId: string; readonly index: number }
  | { readonly at: number; readonly kind: "unreachable"; readonly runId: string; readonly index: number }
  | { readonly at: number; readonly kind: "delete-orphans" };

/** Waiting runs of one owner whose tasks have the same needs. */
export interface RunGroup {
  readonly key: string;
  readonly task: Demand;
  readonly hasVolumes: boolean;
  /** In the order of the queue. */
  readonly runs: Run[];
}

/** The runs that have tasks waiting for an offer. It iterates over their ids. */
export interface RunQueue extends Iterable<string> {
  readonly size: number;
  get(id: string): Run | undefined;
  groups(): readonly RunGroup[];
  put(run: Run): void;
  delete(id: string): void;
}
