// The result of diagnosing a service, a job or a Docker container: the causes that prevent it from running as defined.
// Times are wall-clock milliseconds.
import type { EndCause } from "../../kernel/declarations/launch-failure.ts";

export interface Diagnosis {
  readonly kind: "service" | "job" | "container";
  readonly name: string;
  /** The desired instance count. Null for jobs, containers, and for services that run on every agent. */
  readonly wanted: number | null;
  /** The number of instances or tasks that are running on connected agents. */
  readonly running: number;
  /** The most specific cause first; empty if nothing is wrong. */
  readonly causes: readonly Cause[];
  /** For an autoscaled service: its policy, why it holds the count, and its latest decisions. */
  readonly autoscaling?: readonly string[];
}

export type Cause = FailureCause | InstanceCause | PlacementCause | PreemptionCause;

/** Tasks exit or fail to launch, and are restarted. */
export interface FailureCause {
  readonly kind: "crash-loop" | "image-pull" | "launch-failure";
  readonly message: string;
  readonly cause?: EndCause;
  /** Null unless the command exited by itself. */
  readonly exitCode: number | null;
  readonly restarts: number;
  /** Null while an attempt is in progress. */
  readonly nextAttemptAt: number | null;
  /** The last task that failed. Its stderr is on its agent. */
  readonly task: { readonly id: string; readonly agentId: string; readonly host: string };
}

export type InstanceCause =
  | {
      readonly kind: "health-check";
      readonly check: string;
      /** Null during the grace period, when failures are not recorded. */
      readonly message: string | null;
      readonly restarts: number;
    }
  | { readonly kind: "readiness-check"; readonly check: string }
  | {
      readonly kind: "agent-unreachable" | "volume-agent-absent";
      readonly agent: AbsentAgent;
      /** Tasks on absent agents: their last reported state and health are stale. */
      readonly taskIds: readonly string[];
    }
  /** A published port or a host name also belongs to another workload. */
  | { readonly kind: "claim-conflict"; readonly message: string }
  /** The old instances keep running, because the check of their replacements has not passed. */
  | { readonly kind: "update-held"; readonly message: string }
  /** The framework does not manage the workload, because it cannot read a stored record. */
  | { readonly kind: "unreadable-record"; readonly message: string }
  | { readonly kind: "container-state"; readonly message: string }
  | { readonly kind: "run-failed"; readonly runId: string; readonly message: string }
  /** The deployment has not reached this service, because it waits for the listed ones. */
  | { readonly kind: "dependency"; readonly services: readonly string[] }
  | { readonly kind: "starting"; readonly count: number };

export type PlacementCause =
  | { readonly kind: "quota"; readonly resource: string; readonly needed: number; readonly quota: QuotaBound }
  | { readonly kind: "constraint"; readonly constraint: string }
  | { readonly kind: "network"; readonly network: string }
  | { readonly kind: "port"; readonly port: number | null; readonly isInUse: boolean }
  | {
      readonly kind: "insufficient-resources";
      readonly resource: string;
      readonly needed: number;
      /** The largest amount on one eligible agent: its capacity if `isTooLarge`, otherwise its free amount. */
      readonly available: number;
      readonly isTooLarge: boolean;
    }
  /** The eligible agents could run only `fitting` of the gang's tasks, even if they were empty. */
  | {
      readonly kind: "gang-too-large";
      readonly size: number;
      readonly fitting: number;
      /** A named volume keeps the gang on one agent. */
      readonly isOnOneAgent: boolean;
    }
  /** The gang alone exceeds a quota limit. */
  | {
      readonly kind: "gang-over-limit";
      readonly resource: string;
      readonly needed: number;
      readonly quota: Extract<QuotaBound, { readonly kind: "limit" }>;
    }
  | { readonly kind: "named-volume"; readonly reason: string }
  | { readonly kind: "agent-excluded"; readonly host: string; readonly reason: string }
  | { readonly kind: "offers-declined"; readonly reasons: readonly string[] }
  | { readonly kind: "no-agents" | "scheduler-disconnected" | "waiting-for-offer" };

type PreemptionCause =
  /** What is held for the waiting tasks, or what goes before them. */
  | { readonly kind: "queue"; readonly reason: string; readonly message: string }
  /** What the master does for the waiting tasks, or why it preempts nothing. */
  | { readonly kind: "preemption"; readonly verdict: string; readonly message: string }
  | {
      readonly kind: "preempted";
      readonly taskId: string;
      /** The name of the work that gets the resources. Null if the user may not view it. */
      readonly preemptedFor: string | null;
      readonly message: string;
    }
  /** Free resources are held for the role for which they were freed. */
  | { readonly kind: "held"; readonly host: string; readonly role: string; readonly resources: string };

export type QuotaBound =
  | {
      readonly kind: "limit";
      readonly role: string;
      readonly limit: number;
      readonly consumed: number;
      /** Set if the limit is the namespace's share of the cluster, in percent. */
      readonly share?: number;
    }
  | { readonly kind: "guarantee"; readonly roles: readonly string[] };

export interface AbsentAgent {
  readonly id: string;
  readonly host: string;
  readonly state: "disconnected" | "unreachable" | "removed";
  readonly since: number | null;
}

/** Whether the cause is a normal phase of a launch rather than a problem. */
export function isTransient({ kind }: Cause): boolean {
  return kind === "dependency" || kind === "starting" || kind === "waiting-for-offer";
}

/** Whether the work would not start even if all other tasks ended. */
export function isPermanent(cause: Cause): boolean {
  if (cause.kind === "insufficient-resources") return cause.isTooLarge;
  return ["gang-too-large", "gang-over-limit", "constraint", "network"].includes(cause.kind);
}

/** Drops duplicates. Also drops transient causes, unless all causes are transient. */
export function relevantCauses(causes: readonly Cause[]): readonly Cause[] {
  const real = causes.filter((cause) => !isTransient(cause));
  const candidates = real.length > 0 ? real : causes;
  return candidates.filter(({ kind }, at) => candidates.findIndex((other) => other.kind === kind) === at);
}
