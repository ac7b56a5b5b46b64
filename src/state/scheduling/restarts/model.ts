// Restart holds keep the resources and the quota of a long-running task for the task that replaces it. Since format 13.
//
// A hold is placed by the same log entry that ends its task (grants/restart-changes.ts), so nothing is offered in between, and it needs
// no framework. The allocator and the pass count it as used (kept.ts), except for the demand that it belongs to, which
// is granted the resources before the queue is served. The next launch in its group ends the hold. So does its
// framework, by not stating the restart, and so does its timeout (review.ts). All records are immutable.
import type { Resources } from "../../../allocator/index.ts";
import type { AgentId, ExecutorId, FrameworkId, Millis, RoleName, TaskId } from "../../../kernel/ids.ts";

/** Tasks that replace one another, such as the instances of a service. */
export interface RestartGroup {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly group: string;
}

/** A framework's statement that it will replace tasks of a group. */
export interface Restart extends Omit<RestartGroup, "frameworkId"> {
  readonly count: number;
  /** The name of the replacements' demand. */
  readonly name: string;
  /** A task, or the tasks of a task group, that will stop once a replacement is ready (moves.ts). Since format 14. */
  readonly outgoing?: readonly TaskId[];
}

export interface RestartHold extends RestartGroup {
  /** See `restartKey`. */
  readonly key: string;
  /** A task, or the tasks of a task group. They may still run. Empty for the first task on a new agent, since format 17. */
  readonly taskIds: readonly TaskId[];
  /** Set if `resources` include those of this executor. */
  readonly executorId: ExecutorId | null;
  readonly agentId: AgentId;
  /** The named volume that is moved or restored. The hold follows it to its new agent. */
  readonly volumeId: string | null;
  /** What the replacement needs. */
  readonly resources: Resources;
  /** Set if the replacement needs another agent. `resources` are then the task's own, which stay held for a rollback. */
  readonly target?: { readonly agentId: AgentId; readonly resources: Resources };
  readonly addresses: number;
  readonly priority: number;
  readonly since: Millis;
  readonly until: Millis;
  /** Whether the framework has stated the restart. A time means that it has to do so by then. */
  readonly claim: "awaited" | "stated" | Millis;
}

/** A group's latest failure, and the first of those that followed each other soon after their relaunches. */
export interface CrashLoop {
  /** See `groupKey`. */
  readonly key: string;
  readonly since: Millis;
  readonly failedAt: Millis;
}

export interface RestartRelease {
  readonly key: string;
  readonly outcome: "launched" | "withdrawn" | "expired" | "preempted";
}

export type RestartEvent =
  /** Adds holds, or replaces those with the same keys. */
  | { readonly kind: "RestartHoldsPlaced"; readonly holds: readonly RestartHold[] }
  | { readonly kind: "RestartHoldsReleased"; readonly releases: readonly RestartRelease[] }
  /** A task has ended without a KILL. With `isOver`, a relaunched task has instead run long enough to end the loop. */
  | { readonly kind: "CrashRecorded"; readonly loop: CrashLoop; readonly isOver?: true }
  /** Follows launches in groups with a recent failure. Other tasks know only the wall-clock time of their launch. */
  | {
      readonly kind: "TasksRelaunched";
      readonly frameworkId: FrameworkId;
      readonly taskIds: readonly TaskId[];
    };

export function groupKey({ frameworkId, role, group }: RestartGroup): string {
  return `${frameworkId} ${role} ${group}`;
}

export function restartEvents(
  holds: readonly RestartHold[],
  releases: readonly RestartRelease[],
): readonly RestartEvent[] {
  return [
    ...(holds.length === 0 ? [] : [{ kind: "RestartHoldsPlaced", holds } as const]),
    ...(releases.length === 0 ? [] : [{ kind: "RestartHoldsReleased", releases } as const]),
  ];
}
