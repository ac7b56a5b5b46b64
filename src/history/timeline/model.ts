// A mark is one notable change, in the terms that users have for it. The timeline and the time slider show marks.
import type { FieldChange } from "../../frameworks/shared/definitions/diff-fields.ts";
import type { MarkAccess } from "../../state/visibility/mark-access.ts";

/** `skip` is a decision not to act. `order` is any other action of an operator or a user. */
export type MarkKind =
  | "election"
  | "agent"
  | "framework"
  | "failure"
  | "deployment"
  | "job"
  | "container"
  | "preemption"
  | "skip"
  | "order";

export interface Subject {
  readonly type:
    | "application"
    | "service"
    | "job"
    | "container"
    | "project"
    | "kubernetes"
    | "task"
    | "framework"
    | "agent"
    | "master"
    | "namespace"
    | "role"
    | "image"
    | "volume"
    | "secret"
    | "network"
    | "maintenance"
    | "cluster";
  readonly id: string;
  readonly name: string;
  /** Of a task. */
  readonly frameworkId?: string;
}

/** A change to what a workload should run or to what it uses, as opposed to something that happened to it. */
export interface WorkloadChange {
  /** An operation, such as scaling or a restart, leaves the rest of the definition as it is. */
  readonly kind: "definition" | "operation" | "deletion";
  /** Confidential values require the permission `view_environment`. */
  readonly fields?: readonly (FieldChange & { readonly isConfidential?: true })[];
  /** The number of changed fields that are not listed. */
  readonly unlisted?: number;
}

export interface FailedTask {
  /** For a failed run, the start of its tasks' ids. */
  readonly taskId: string;
  readonly launchedAt?: number | undefined;
  /** Whether it had started and passed its health check. Undefined if it ran without a result. */
  readonly hasPassed?: boolean | undefined;
}

export interface MarkContent {
  readonly kind: MarkKind;
  readonly severity: "neutral" | "success" | "warning" | "critical";
  readonly subject: Subject;
  /** Completes a sentence that starts with the subject's name: `v7 deployed`. */
  readonly action: string;
  readonly by?: string | undefined;
  readonly change?: WorkloadChange;
  readonly detail?: string | undefined;
  /** Where a task failed. A folded line counts the failures on each host. */
  readonly host?: string | undefined;
  /** Set if a service, a job or a container has failed by itself. */
  readonly failed?: FailedTask | undefined;
  /** The paths of the workloads that use a secret. Each user gets those that they may view, as the detail. */
  readonly users?: readonly string[];
  /** How often it happened, if one event records it more than once. */
  readonly times?: number;
  /** Replaces `detail` for a user who also has this access. */
  readonly restricted?: { readonly detail: string; readonly access: MarkAccess };
  /** Further names by which a search finds the mark, such as a task id and a hostname. */
  readonly names?: readonly string[];
  /** The subject of the line that combines similar marks: a container's project, or a task's framework. */
  readonly parent?: Subject | undefined;
  /** Set if the mark is a consequence of an unreachable agent. */
  readonly outage?: { readonly agentId: string; readonly effect: "unreachable" | "lost" | "replaced" };
  readonly access: MarkAccess;
}

export interface LogPosition {
  readonly index: number;
  /** Milliseconds since the epoch, by the leader's wall clock. */
  readonly wall: number;
}

export interface Mark extends MarkContent, LogPosition {
  /** Set if the mark stands for several. Its own position is that of the newest. */
  readonly repeats?: { readonly count: number; readonly first: LogPosition };
  /** Set if the marks that it stands for differ in their details or hosts. */
  readonly tallies?: Readonly<Record<"detail" | "host", Tally>> & { readonly latest: string | undefined };
}

/** Each value with its count, the most frequent first. */
export type Tally = readonly (readonly [value: string, count: number])[];

export function markText({ subject, action, by }: MarkContent): string {
  return `${subject.name} ${action}${by === undefined ? "" : ` by ${by}`}`;
}

export function countOf({ repeats, times = 1 }: Mark): number {
  return repeats?.count ?? times;
}

/** Repeated failures are listed where they began, next to the changes that preceded them. */
export function listedAt(line: LogPosition & { readonly kind: string }, first: LogPosition): LogPosition {
  return line.kind === "failure" ? first : line;
}
