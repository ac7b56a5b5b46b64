// The result of diagnosing a service, a job or a Docker container: the causes that prevent it from running as defined.
// Times are wall-clock milliseconds.

import type { CanaryStatus } from "../../frameworks/services/canary-status.ts";
import type { HostRef } from "../../kernel/agents/name.ts";
import type { EndCode } from "../../kernel/declarations/end-code.ts";
import type { KillCause } from "../../kernel/declarations/kill-cause.ts";
import type { EndCause, TaskExit } from "../../kernel/declarations/launch-failure.ts";
import type { DescribedSkip } from "../../kernel/declarations/skips.ts";
import type { AbsentAgent, WaitReason } from "../../placement/reason.ts";
import { CAUSES_PER_KIND_MAX } from "./limits.ts";

export interface Diagnosis {
  readonly kind: "service" | "job" | "container" | "kubernetes";
  readonly name: string;
  /** Set if the diagnosis is about one run of the job. */
  readonly run?: { readonly id: string; readonly outcome: string | null };
  /** Who or what stopped that run. */
  readonly stopMessage?: string;
  /** The exit code and the peak memory of that run or of the last one, if none is active. */
  readonly exit?: TaskExit;
  /** The desired instance count. Null for jobs, containers, and for services that run on every agent. */
  readonly wanted: number | null;
  /** The number of instances or tasks that are running on connected agents. */
  readonly running: number;
  /** The most specific cause first; empty if nothing is wrong. */
  readonly causes: readonly Cause[];
  /** For a service whose update has not been promoted yet. */
  readonly canaries?: CanaryStatus;
  /** The latest release that has the service or the job, unless that has finished. */
  readonly release?: string;
  /** For an autoscaled service: its policy, why it holds the count, and its latest decisions. */
  readonly autoscaling?: readonly string[];
  /** For a service whose instances share a zone or a host, although another has room. It is no cause, because they all run. */
  readonly notSpread?: string;
  /** For a workload with a task that has left GPUs idle. It is no cause, because the task runs. */
  readonly idleGpus?: string;
  /** One line for each secret whose pinned value is not the current one. It is no cause, because the workload runs. */
  readonly olderSecrets?: readonly string[];
  /** What its scheduler and the master have recently decided not to do. Omitted if there is nothing. */
  readonly skips?: readonly DescribedSkip[];
}

export type Cause = FailureCause | InstanceCause | SchedulerCause | WaitReason;

/** Tasks exit or fail to launch, and are restarted. */
export interface FailureCause {
  readonly kind: "crash-loop" | "image-pull" | "launch-failure";
  readonly message: string;
  readonly cause?: EndCause;
  /** Such as `out-of-memory`. Omitted if the task ended by itself. */
  readonly killCause?: KillCause;
  /** Null unless the command exited by itself. */
  readonly exitCode: number | null;
  readonly restarts: number;
  /** Null while an attempt is in progress. */
  readonly nextAttemptAt: number | null;
  /** The last task that failed. Its stderr is on its agent. */
  readonly task: HostRef & { readonly id: string };
  /** The latest agents of the earlier failures, unless all were on the agent of `task`. */
  readonly earlierHosts?: readonly string[];
}

export type InstanceCause =
  | {
      readonly kind: "health-check";
      readonly check: string;
      /** Null during the grace period, when failures are not recorded. */
      readonly message: string | null;
      readonly restarts: number;
      /** Of a service. Its sandbox has the output of the check. */
      readonly taskId?: string | undefined;
    }
  | { readonly kind: "readiness-check"; readonly check: string }
  | {
      readonly kind: "agent-unreachable" | "volume-agent-absent";
      readonly agent: AbsentAgent;
      /** Tasks on absent agents: their last reported state and health are stale. */
      readonly taskIds: readonly string[];
      /** What frees an instance from its volume on the agent. */
      readonly advice?: string;
    }
  /** The kernel has killed `count` processes of a task that still runs. */
  | { readonly kind: "oom-kill"; readonly taskId: string; readonly host: string; readonly count: number }
  /** A published port or a host name also belongs to another workload. */
  | { readonly kind: "claim-conflict"; readonly message: string }
  /** The instances may be healthy, but visitors do not reach them, or soon will not. */
  | { readonly kind: "route" | "certificate" | "proxy"; readonly message: string }
  /** The old instances keep running, because the check of their replacements has not passed. */
  | { readonly kind: "update-held"; readonly message: string }
  /** The new version needs what an old instance has, and the strategy lets none stop first. */
  | { readonly kind: "update-blocked"; readonly message: string; readonly isPermanent: true }
  /** No instance is replaced before the release step has succeeded. It is not `isStuck` while it starts or runs. */
  | { readonly kind: "release"; readonly message: string; readonly isStuck: boolean }
  /** Instances still run on an agent that is draining or scheduled for maintenance. */
  | { readonly kind: "draining"; readonly message: string }
  /** The framework does not manage the workload, because it cannot read a stored record. */
  | { readonly kind: "unreadable-record"; readonly message: string }
  | { readonly kind: "container-state"; readonly message: string; readonly isSecondary?: true }
  | {
      readonly kind: "run-failed";
      readonly runId: string;
      readonly message: string;
      readonly cause?: EndCode;
    }
  /** A run is held, or a run or a job starts only after others have succeeded. */
  | { readonly kind: "on-hold" | "predecessor"; readonly message: string }
  /** The deployment has not reached this service, because it waits for the listed ones. */
  | { readonly kind: "dependency"; readonly services: readonly string[] }
  /** A task is being launched on an agent with a network file system that does not respond. */
  | { readonly kind: "share-unresponsive"; readonly message: string }
  | { readonly kind: "starting" | "stopping"; readonly count: number };

type SchedulerCause =
  | { readonly kind: "named-volume"; readonly reason: string }
  | { readonly kind: "offers-declined"; readonly reasons: readonly string[] }
  | { readonly kind: "scheduler-disconnected" | "waiting-for-offer" }
  | {
      readonly kind: "preempted";
      readonly taskId: string;
      /** The name of the work that gets the resources. Null if the user may not view it. */
      readonly preemptedFor: string | null;
      readonly message: string;
    };

/** Whether the cause is a normal phase of a launch rather than a problem. */
export function isTransient(cause: Cause): boolean {
  const { kind } = cause;
  if (cause.kind === "release") return !cause.isStuck;
  return kind === "dependency" || kind === "starting" || kind === "stopping" || kind === "waiting-for-offer";
}

/** Whether a task may have failed by itself, rather than waiting or losing its agent. */
export function isFailure(cause: Cause): boolean {
  if (cause.kind === "health-check") return cause.message !== null;
  return (
    "task" in cause || cause.kind === "run-failed" || (cause.kind === "container-state" && isPrimary(cause))
  );
}

/** Whether the work would not start even if all other tasks ended. */
export function isPermanent(cause: Cause): boolean {
  return "isPermanent" in cause && cause.isPermanent;
}

/** The masters have refused the launch for the namespace's number of tasks, addresses or ports, and it is repeated. */
export function isAtLimit(cause: Cause): boolean {
  return cause.kind === "launch-failure" && cause.cause === "namespace-limit";
}

/** Whether text output has a line for the cause. */
export function isPrimary(cause: Cause): boolean {
  return !("isSecondary" in cause);
}

/** Drops duplicates. Also drops transient causes, unless all causes are transient. */
export function relevantCauses(causes: readonly Cause[]): readonly Cause[] {
  const real = causes.filter((cause) => !isTransient(cause));
  const candidates = real.length > 0 ? real : causes;
  const seen = new Map<Cause["kind"], Set<string>>();
  return candidates.filter((cause) => {
    const variants = seen.get(cause.kind) ?? new Set();
    if (variants.size >= CAUSES_PER_KIND_MAX || variants.has(variantOf(cause))) return false;
    seen.set(cause.kind, variants.add(variantOf(cause)));
    return true;
  });
}

/** Causes of one kind differ if they are on different agents, or are different failures. */
function variantOf(cause: Cause): string {
  if (cause.kind === "on-hold" || cause.kind === "predecessor") return cause.message;
  if ("agent" in cause) return cause.agent.id;
  return "task" in cause ? `${cause.task.agentId} ${cause.message}` : "";
}
