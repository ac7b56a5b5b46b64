// The queue of stated demand: how long each demand has waited, the resources that are held for the first blocked ones,
// and the terms under which tasks run. All stored records are immutable. Since format 12.
import type { Resources } from "../../allocator/index.ts";
import type { AgentId, FrameworkId, Millis, RoleName, TaskId } from "../../kernel/ids.ts";

/** The master's record of a demand's wait. Times are cluster times. */
export interface Wait {
  /** When the work began to wait, as its framework says. It counts only within the role. */
  readonly since: Millis;
  /** When the master first saw the demand, and its index in that statement. */
  readonly statedAt: Millis;
  readonly index: number;
  /** The latest launch of one of its tasks. */
  readonly launchedAt: Millis | null;
}

/** A demand's place among those of its role. */
export interface Standing {
  readonly priority: number;
  /** An instance of a service that is below its healthy minimum. */
  readonly isEssential: boolean;
  /** The start of the wait, or the latest launch. */
  readonly turn: Millis;
  readonly index: number;
}

/** Keeps resources for the next task of a blocked demand, or for its whole gang, until they are all free. */
export interface QueueHold {
  /** Older holds have lower ids, and go first. */
  readonly id: number;
  /** See `waitingKey`. */
  readonly key: string;
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly name: string;
  readonly standing: Standing;
  /** The demand fits within its role's guarantee. */
  readonly isGuaranteed: boolean;
  /** Since when the master has seen the demand make no progress. */
  readonly stalledAt: Millis;
  readonly timeLimitMs: number | null;
  /** What the tasks will use. Running tasks may still have a part of it. */
  readonly parts: readonly { readonly agentId: AgentId; readonly resources: Resources }[];
  /** The latest time limit that the hold waits for. Null if there is none. */
  readonly startAt: Millis | null;
  /** It also waits for tasks without a time limit, so it may start later. */
  readonly isOpenEnded: boolean;
  /**
   * The role is at its limit, or the free resources are needed for other roles' guarantees. Until that changes, the hold
   * keeps only quota, and leaves the agents to other roles. At a limit, the two fields above refer only to the quota.
   */
  readonly awaitsQuota: boolean;
  /** It waits for a task without a time limit that has run for IDLE_HOLD_MS_MAX. This and the next exist since format 13. */
  readonly isIdle?: true;
  /** The users of all such tasks since the hold was placed, by `userKey`. */
  readonly blockingUsers?: readonly string[];
}

/** The terms on which a demand gets its resources. */
export interface Grant {
  /** The id of the demand, if it has one. */
  readonly demandId: string | null;
  readonly isGang: boolean;
  /** Tasks are killed for the grant. */
  readonly hasVictims: boolean;
  /** When the demand's time limit ends if it starts at once. */
  readonly endsBy: Millis | null;
  /** The resources may be held for work that starts at this time, so the tasks must have ended by then. */
  readonly until: Millis | null;
  /** The tasks are preempted for the holds up to this id. */
  readonly backfillOf: number | null;
  /** The name of the demand, if the resources come from its restart holds. Since format 13. */
  readonly heldFor?: string;
}

/** What the queue knows about a task. */
export interface TaskTerms {
  /** The id of the demand that the launch satisfies. */
  readonly demandId?: string;
  /** The tasks with the same framework, role and gang are preempted together. */
  readonly gang?: string;
  /** Includes the grace period. */
  readonly timeLimitMs?: number;
  /** The grace period of the task's kill policy. */
  readonly graceMs?: number;
  /** See `Grant`. */
  readonly backfillOf?: number;
  /** Fair share may preempt the task within its time limit. This and the following fields exist since format 13. */
  readonly isPreemptible?: true;
  /** For how long its earlier attempts ran before they were preempted. */
  readonly lostMs?: number;
  /** The time limit is no longer that of the TaskInfo. */
  readonly isExtended?: true;
}

/** In cluster time. */
export interface TaskDeadline {
  /** The time limit, counted from the launch. The queue plans with it. */
  readonly endsBy: Millis;
  /** The time limit, counted from when the task began to run. After it, the master may kill the task. */
  readonly overrunAt: Millis;
}

/** Gives running tasks a longer time limit, either all or none. Since format 13. */
export interface ExtendTasks {
  readonly kind: "extend-tasks";
  readonly frameworkId: FrameworkId;
  readonly taskIds: readonly TaskId[];
  /** From the start of each task, without its grace period. */
  readonly timeLimitMs: number;
}

export type QueueEvent =
  | ({ readonly kind: "TaskTimeLimitExtended"; readonly taskId: TaskId } & Pick<
      ExtendTasks,
      "frameworkId" | "timeLimitMs"
    >)
  /** Adds a hold, or replaces the one with its id. */
  | { readonly kind: "HoldPlaced"; readonly hold: QueueHold }
  | { readonly kind: "HoldReleased"; readonly id: number };

/** Where the search of a large cluster continues, and the agents that it has found useful so far. */
export interface PlanCursor {
  next: number;
  agentIds: readonly AgentId[];
  /** Counts the agents that the plans have examined. */
  seen?: number;
  /** If set, an existing hold considers only these agents besides the useful ones, because nothing has ended on the others. */
  changed?: readonly AgentId[] | undefined;
}
