// The state of a user's framework during one term, and the view of it that the user's core gets.

import type { VolumePlacement } from "../../contract/named-volumes.ts";
import type { Offer, TaskStatus } from "../../contract/types.ts";
import { isAtNamespaceLimit, taskEndOf } from "../../kernel/declarations/launch-failure.ts";
import type { Random } from "../../kernel/ports.ts";
import { isTerminal } from "../../kernel/task-states.ts";
import type { SchedulerAction, TaskRef } from "../runtime/core.ts";
import type { OfferControl } from "../runtime/offer-control.ts";
import type { Reconciler } from "../runtime/reconciler.ts";
import type { Now } from "../runtime/steady-time.ts";
import { confinedRole, type Namespaces } from "../shared/definitions/namespaces.ts";
import type {
  Core,
  Decision,
  ManagedWorkload,
  Task,
  TaskPhase,
  WorkloadSpec,
  WorkloadUses,
} from "./types.ts";

export type AnyCore = Core<WorkloadSpec, unknown>;

export interface TaskRecord extends Omit<Task, "phase"> {
  readonly agentId: string;
  /** `stopping` is derived from `isKilled`. */
  readonly phase: Exclude<TaskPhase, "stopping">;
  readonly isKilled?: true;
}

export interface Definition {
  readonly spec: WorkloadSpec;
  readonly version: number;
  /** What the submitter was authorized for, by full name. Omitted if nothing. */
  readonly uses?: Required<WorkloadUses>;
}

/** What is stored of the last decision. */
export interface Progress {
  readonly state?: unknown;
  readonly error?: string;
  readonly unreadyTasks?: readonly string[];
}

export interface WorkloadRecord {
  /** Of the last decision. Not stored. */
  replacing?: number;
  readonly path: string;
  definition: Definition;
  progress: Progress;
  /** By index. */
  readonly tasks: Map<number, TaskRecord>;
  /** After a launch was refused at a limit of the namespace, the workload gets no offers until then. Not stored. */
  retryAtMs?: number;
}

export interface FrameworkState {
  frameworkId: string | undefined;
  namespaces: Namespaces;
  /** By path. */
  readonly workloads: Map<string, WorkloadRecord>;
  /** By path, in the order in which the workloads began to wait. */
  readonly demands: Map<string, NonNullable<Decision<unknown>["demand"]>>;
  /** When each workload wants its next decision, by path. */
  readonly alarms: Map<string, number>;
  /** The killed tasks that have not ended, by id, in the order in which their kills are repeated. */
  readonly kills: Map<string, { readonly task: TaskRef; readonly dueMs: number }>;
  /** The held offers, by id. */
  readonly offers: Map<string, Offer>;
  /** Where the volumes are, as of the latest offers and the launches since. */
  volumes: VolumePlacement;
  /** The volumes that launches have created and no listing has shown yet, with the task of each. */
  readonly newVolumes: Map<string, { readonly path: string; readonly index: number; readonly offer: Offer }>;
  /** When the held offers are declined. */
  releaseAtMs: number;
  readonly offerControl: OfferControl;
  readonly reconciler: Reconciler;
}

export interface Step extends Now {
  readonly core: AnyCore;
  readonly state: FrameworkState;
  readonly random: Random;
  /** Reports an exception of `core.decide`. */
  readonly onError: (error: unknown, path: string) => void;
  /** The workloads that need a decision, by path, each with the store entries that the step has changed, by key. */
  readonly changed: Map<string, Map<string, StoredEntry>>;
  readonly actions: SchedulerAction[];
}

export type StoredEntry =
  | { readonly kind: "framework"; readonly value: string }
  | { readonly kind: "workload"; readonly path: string; readonly value: Definition | undefined }
  | { readonly kind: "progress"; readonly path: string; readonly value: Progress | undefined }
  | {
      readonly kind: "task";
      readonly path: string;
      readonly index: number;
      readonly value: TaskRecord | undefined;
    };

export function roleOf({ namespaces }: Pick<FrameworkState, "namespaces">, path: string): string {
  return confinedRole(path, "*", namespaces);
}

/** Other demand has no id, so that the resources held for it can be combined with the agent's other offers. */
export function hasDemandId(demand: Decision<unknown>["demand"]): boolean {
  return demand?.gang === true || demand?.backfill === true || demand?.timeLimitSeconds !== undefined;
}

/** An unreachable task has not ended. */
export function hasEnded({ phase }: TaskRecord): boolean {
  return phase !== "starting" && phase !== "running" && phase !== "unreachable";
}

export function phaseAfter(task: TaskRecord, status: TaskStatus): TaskRecord["phase"] {
  const { state, reason, healthy } = status;
  if (state === "TASK_STAGING" || state === "TASK_STARTING") return "starting";
  if (state === "TASK_UNREACHABLE") return "unreachable";
  if (state === "TASK_FINISHED") return "finished";
  if (!isTerminal(state) && state !== "TASK_UNKNOWN") return "running";
  if (task.isKilled) return "killed";
  // The container has vanished without an exit status, as it does in a reboot.
  if (reason === "REASON_EXECUTOR_TERMINATED") return "lost";
  if (isAtNamespaceLimit(status)) return "lost";
  const isInvalid = state === "TASK_ERROR" && reason !== "REASON_INVALID_OFFERS";
  return state === "TASK_FAILED" || isInvalid || healthy === false ? "failed" : "lost";
}

export function viewOf({
  path,
  definition,
  progress,
  tasks,
}: WorkloadRecord): ManagedWorkload<WorkloadSpec, unknown> {
  const { unreadyTasks: _, ...decided } = progress;
  const sorted = [...tasks.values()].sort((a, b) => a.index - b.index);
  return {
    path,
    spec: definition.spec,
    version: definition.version,
    ...decided,
    tasks: sorted.map(taskViewOf),
  };
}

function taskViewOf({ agentId: _, isKilled, ...task }: TaskRecord): Task {
  const isStopping = isKilled && (task.phase === "starting" || task.phase === "running");
  if (isStopping) return { ...task, phase: "stopping" };
  // The records of earlier releases have only the message.
  return task.phase === "starting" || task.phase === "running" ? task : { ...task, ...taskEndOf(task) };
}
