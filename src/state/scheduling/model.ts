// Stated demand and preemptions in progress. All records are immutable; `evolve` replaces them. Since format 9.

import type { Resources } from "../../allocator/index.ts";
import type {
  AgentId,
  ExecutorId,
  FrameworkId,
  Millis,
  OfferId,
  RoleName,
  TaskId,
  WallMillis,
} from "../../kernel/ids.ts";
import type { Needs } from "../../placement/needs.ts";
import type { ExtendTasks, Grant, QueueHold, Wait } from "./queue-model.ts";
import type { CrashLoop, Restart, RestartHold } from "./restarts/model.ts";

export interface PreemptionState {
  /** The frameworks that have sent REQUEST. */
  statements: Map<FrameworkId, Statement>;
  /** By id, oldest first, at most PREEMPTIONS_MAX. */
  active: Map<number, Preemption>;
  /** By `workKey`, oldest first, at most LAUNCH_BACKOFFS_MAX. Since format 11. */
  launchBackoffs: Map<string, LaunchBackoff>;
  /** By id, oldest first, at most HOLDS_MAX. Since format 12. */
  holds: Map<number, QueueHold>;
  /** By key, oldest first, at most RESTART_HOLDS_MAX and CRASH_LOOPS_MAX. Since format 13. */
  restartHolds: Map<string, RestartHold>;
  crashLoops: Map<string, CrashLoop>;
}

export function createPreemptionState(): PreemptionState {
  return {
    statements: new Map(),
    active: new Map(),
    launchBackoffs: new Map(),
    holds: new Map(),
    restartHolds: new Map(),
    crashLoops: new Map(),
  };
}

/** The content of a REQUEST call. */
export interface Request {
  readonly demands: readonly Demand[];
  readonly budgets: readonly Budget[];
  /** A request without this list retains that of the statement. Since format 16. */
  readonly plannedBudgets?: readonly PlannedBudget[];
  /** Tasks outside all budgets are never preempted. */
  readonly protectsOtherTasks: boolean;
  /** Without this list, the framework gets no restart holds. Since format 13. */
  readonly restarts?: readonly Restart[];
  readonly areRestartsPartial?: true;
  /** The tasks that each agent runs. A request without this list retains that of the statement. Since format 17. */
  readonly onEveryAgent?: readonly Demand[];
}

export const ON_EVERY_AGENT_SINCE = 17;

/** A REQUEST call in the log. `wholeRequest` restores its lists. */
export interface LoggedRequest extends Request {
  /** The items that the lists omit, because the framework's statement has them already. Since format 14. */
  readonly unchanged?: Readonly<Record<"demands" | "budgets" | "restarts", readonly UnchangedRange[]>>;
}

/** `count` known items from the index `from` on, which follow the first `changedBefore` logged items. */
export type UnchangedRange = readonly [changedBefore: number, from: number, count: number];

/** A framework's latest REQUEST, minus the tasks that it has launched since. */
export interface Statement extends Request {
  readonly frameworkId: FrameworkId;
  /** False from a disconnection, which drops the demands, until the next REQUEST. */
  readonly isCurrent: boolean;
  /** The latest disconnection, in cluster time. */
  readonly droppedAt: Millis | null;
  readonly backoffs: readonly Backoff[];
  /** Oldest first, at most UNUSED_GRANTS_MAX. Since format 13. */
  readonly unusedGrants?: readonly UnusedGrant[];
  /** Demands that the master has removed, but that may still wait. They keep their place if they return. Since format 12. */
  readonly dropped?: readonly { readonly demand: Demand; readonly at: Millis }[];
}

/** One kind of waiting task. */
export interface Demand extends Needs {
  /** May be empty. */
  readonly name: string;
  /** At least 1. */
  readonly count: number;
  readonly priority: number;
  readonly preemptible: boolean;
  /** Unique in the framework. Offers for the demand and its launches name it. This and `wait` exist since format 12. */
  readonly id?: string;
  readonly wait?: Wait;
  /** The user, as in the accounting records. Since format 13. */
  readonly owner?: string;
  /** The tasks are spread with those of the framework's other demands in this group. Since format 16. */
  readonly replicas?: { readonly group: string; readonly agentIds: readonly AgentId[] };
}

export interface RequestedDemand extends Demand {
  readonly waitingSince?: WallMillis;
}

/** A disruption budget. A task belongs to the budget with the longest prefix of its id. */
export interface Budget {
  readonly name: string;
  readonly taskIdPrefixes: readonly string[];
  readonly minHealthy: number;
}

/** A minimum of healthy instances for every planned stop. A task belongs to each budget with a prefix of its id. */
export interface PlannedBudget extends Budget {
  /** The number of instances, if they cannot be replaced on other agents. */
  readonly instances?: number;
}

/** Delays the next preemption for the demands of this role and name, because the last one led to no launch. */
export interface Backoff {
  readonly role: RoleName;
  readonly name: string;
  readonly failures: number;
  readonly until: Millis;
  /** Agents on which victims did not terminate. */
  readonly stuckAgentIds: readonly AgentId[];
}

/** A grant on this agent led to no launch. The record applies while neither the demand nor the agent changes. */
export interface UnusedGrant {
  readonly role: RoleName;
  readonly name: string;
  readonly agentId: AgentId;
  /** Null if the demand was withdrawn. The record then applies to every demand of this role and name. */
  readonly demandHash: number | null;
  readonly agentHash: number;
  /** `withdrawn` includes a disconnection. `other-task`: the framework launched other work into the resources. */
  readonly cause: "declined" | "no-response" | "other-task" | "withdrawn";
  /** Decides how long the demand avoids the agent, and rises with each repetition. At 0, it does not avoid it yet. */
  readonly level: number;
  readonly at: Millis;
  /** Preemptions with a lower id had already started. */
  readonly eventCount: number;
}

/** Delays the next preemption for the demands of this role and name, because their launches fail. */
export interface LaunchBackoff {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  /** Null for a framework that has never sent REQUEST. */
  readonly name: string | null;
  readonly failures: number;
  readonly until: Millis;
}

/** Makes room for one waiting task on one agent. */
export interface Preemption {
  /** Unique in the cluster. */
  readonly id: number;
  /** The framework, role and name of the demand. */
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly name: string;
  /** See `demandKey`. Null if a guarantee is reclaimed for a framework that has never sent REQUEST. */
  readonly demandKey: string | null;
  readonly agentId: AgentId;
  /** Offered only to this framework. Empty once `outcome` is set, and if `demandKey` is null. */
  readonly held: Resources;
  /** Empty if the resources are unused, or are freed by the victims of other preemptions. */
  readonly victims: readonly Victim[];
  /** The victims free quota that the task needs, or the agent's room is held, so they are not spared if it has room. */
  readonly freesQuota: boolean;
  /** One inverse offer for each framework with victims. */
  readonly notices: readonly Notice[];
  /** `notice`: the victims still run. `stopping`: they were killed. `holding`: the resources are free. */
  readonly phase: "notice" | "stopping" | "holding";
  /** The end of the phase. */
  readonly deadline: Millis;
  /** The latest offer of the held resources, which may no longer be outstanding. */
  readonly offer: { readonly id: OfferId; readonly madeAt: Millis } | null;
  /** Set if the hold has ended. The record remains until its victims have terminated. */
  readonly outcome: Outcome | null;
  /** Since format 12. */
  readonly grant?: Grant;
  /** The id of the first preemption for the same gang. They pass through their phases together. Since format 12. */
  readonly gang?: number;
  /** How often the framework has disconnected after an offer. Since format 13. */
  readonly interruptions?: number;
}

export type Outcome =
  | "launched"
  /** A guarantee was reclaimed. */
  | "reclaimed"
  /** The demand is gone: the framework withdrew it, launched elsewhere or disconnected. */
  | "withdrawn"
  /** The task fits without the victims. */
  | "unneeded"
  /** The task would no longer fit, the agent is unavailable, a budget is exhausted or preemption is off. */
  | "obsolete"
  /** The framework did not use the offer. */
  | "declined"
  /** The victims did not terminate. */
  | "stuck";

/** A task, all tasks of a group, or the tasks of a gang on one agent. */
export interface Victim {
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly taskIds: readonly TaskId[];
  /** Set if the executor has no other tasks. It is shut down after them. */
  readonly executorId: ExecutorId | null;
  /** Of the tasks and that executor. */
  readonly resources: Resources;
  /** Null if the tasks were already being killed, so that the preemption only waits for them. */
  readonly reason: Reason | null;
  /** Omitted for the agent of the preemption. Since format 12. */
  readonly agentId?: AgentId;
}

export interface Notice {
  readonly frameworkId: FrameworkId;
  readonly offerId: OfferId;
  readonly isAccepted: boolean;
}

/** Why a demand may preempt a victim. `role` is the demand's role or an ancestor. */
export type Reason =
  /** `role` was `millis` thousandths of `resource` below its guarantee. */
  | {
      readonly kind: "guarantee";
      readonly role: RoleName;
      readonly resource: string;
      readonly millis: number;
    }
  | { readonly kind: "fair-share"; readonly role: RoleName }
  | { readonly kind: "priority"; readonly priority: number }
  /** The victim has used resources that were held for the demand. This and the next exist since format 12. */
  | { readonly kind: "backfill" }
  /** The victim has exceeded its time limit. */
  | { readonly kind: "time-limit" };

/** Stored with a victim's task, also after it has completed. */
export interface PreemptedFor {
  readonly preemptionId: number;
  /** The framework, role and name of the demand. */
  readonly frameworkId: FrameworkId;
  readonly role: RoleName;
  readonly name: string;
  readonly reason: Reason;
  readonly at: WallMillis;
  /** The demand and the victim are in different namespaces, so the victim must not learn the name or the role. */
  readonly isHidden: boolean;
}

export type PreemptionCommand =
  | ({
      readonly kind: "request";
      readonly frameworkId: FrameworkId;
      readonly demands: readonly RequestedDemand[];
    } & Omit<Request, "demands">)
  | ExtendTasks
  /** Starts preemptions for waiting tasks, and places holds for those that are blocked. */
  | { readonly kind: "preempt" }
  /** Moves the preemptions in progress to their next phase. */
  | { readonly kind: "advance-preemptions" };

export type PreemptionEvent =
  | ({ readonly kind: "DemandStated"; readonly frameworkId: FrameworkId } & LoggedRequest)
  /** Precedes the status update that reports the change. Budgets count only healthy tasks. */
  | {
      readonly kind: "TaskHealthChanged";
      readonly frameworkId: FrameworkId;
      readonly taskId: TaskId;
      readonly isUnhealthy: boolean;
    }
  | { readonly kind: "PreemptionStarted"; readonly preemption: Preemption }
  /** Precedes the status update of the failed launch. */
  | { readonly kind: "PreemptionBackedOff"; readonly backoff: LaunchBackoff }
  /** A framework accepted its inverse offer. */
  | { readonly kind: "PreemptionAccepted"; readonly id: number; readonly frameworkId: FrameworkId }
  /** Kills and offers are separate events. */
  | ({ readonly kind: "PreemptionAdvanced"; readonly id: number } & Pick<
      Preemption,
      "phase" | "deadline" | "offer"
    >)
  /** Ends the hold while victims are still terminating. */
  | { readonly kind: "PreemptionReleased"; readonly id: number; readonly outcome: Outcome }
  /** Victims that have not been killed keep running. */
  | {
      readonly kind: "PreemptionEnded";
      readonly id: number;
      readonly outcome: Outcome;
      /** The inverse offers to rescind. */
      readonly notices: readonly Notice[];
      readonly backoff: Backoff | null;
      /** Since format 13. */
      readonly unused?: UnusedGrant;
    };

/** What the master does for the next task of a demand. */
export type DemandVerdict =
  | { readonly kind: "revocable" }
  | { readonly kind: "preemption-off" }
  /** Every task of the demand has a preemption in progress. */
  | { readonly kind: "in-progress"; readonly preemptions: readonly Preemption[] }
  /** Without a cause, the framework launched nothing after the last preemption. */
  | {
      readonly kind: "backs-off";
      readonly until: Millis;
      readonly failures: number;
      readonly cause?: "launch-failed";
    }
  /** The task fits into resources that are unused or about to be freed. */
  | { readonly kind: "fits"; readonly agentId: AgentId }
  /** The next pass starts this preemption. */
  | { readonly kind: "preempts"; readonly agentId: AgentId; readonly victims: readonly Victim[] }
  /** No agent that the demand may use is large enough, even when empty. */
  | { readonly kind: "fits-no-agent" }
  | { readonly kind: "at-limit"; readonly role: RoleName; readonly resource: string }
  /** The task cannot be preempted, so it may not use the unused guarantees of other roles. */
  | { readonly kind: "cannot-borrow"; readonly resource: string }
  /** The task exceeds the role's guarantee, the role has half its fair share, and no task has a lower priority. */
  | { readonly kind: "not-entitled" }
  /** `protectedBy` is empty if the tasks that may be preempted are too small. */
  | { readonly kind: "no-victims"; readonly protectedBy: readonly Protection[] };

/**
 * `share`: the victim's role would end up with a lower share than the demand's. `policy`: see shares/priorities.ts. For the
 * last two, see victims/lost-work.ts.
 */
export type Protection = "guarantee" | "budget" | "share" | "policy" | "time-limit" | "lost-work";
