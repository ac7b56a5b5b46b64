// What a framework tells the master about the tasks that it cannot launch yet, and about the tasks that must keep running.

import type { VolumeRequest } from "../../../contract/named-volumes.ts";
import type { OfferConstraint } from "./offer-preferences.ts";
import type { Restart } from "./restarts.ts";

/** Tasks of one kind that wait for resources. The master queues them, holds resources and may preempt for them. */
export interface Demand {
  /** The name that `tepui why` and the victims' status updates show. */
  readonly name?: string;
  /** The role whose offers the tasks use. Default: the framework's first role. */
  readonly role?: string;
  /** The number of waiting tasks. Default: 1. */
  readonly count?: number;
  /** The scalar resources of one task and its executor, such as `{ cpus: 1, mem: 512 }` (`mem` and `disk` in MB). */
  readonly resources: Readonly<Record<string, number>>;
  /** Whether the CPUs and memory are revocable. The master holds and preempts nothing for such tasks. Default: false. */
  readonly revocable?: boolean;
  /** The specific host ports that each task needs. */
  readonly ports?: readonly number[];
  /** How many host ports with any number each task needs. Default: 0. */
  readonly dynamicPorts?: number;
  /** The container networks that the tasks join. */
  readonly networks?: readonly string[];
  /** The roles whose reservations the tasks use, with `*` for unreserved resources. Default: all that are offered. */
  readonly acceptedRoles?: readonly string[];
  /** The tasks may also use the reservations whose label `marathon_task_id` has this value. */
  readonly reservationOwner?: string;
  /** Whether tasks without GPUs may use the CPUs and memory that an agent keeps for its free GPUs. Default: false. */
  readonly usesGpuReserve?: boolean;
  /** The images that the tasks run, which rule out agents of another CPU architecture. Default: none. */
  readonly containerImages?: readonly string[];
  /** Within a role, the tasks may preempt tasks with a lower priority. Launch them with the same priority. Default: 0. */
  readonly priority?: number;
  /** An agent must satisfy all constraints of at least one group. Every attribute is compared as text. Default: all agents. */
  readonly constraints?: readonly (readonly OfferConstraint[])[];
  /** The only agent that can run the tasks. */
  readonly agentId?: string;
  /** The agent must be one of these. Default: all agents. */
  readonly agentIds?: readonly string[];
  /** Agents that cannot run the tasks. */
  readonly excludedAgentIds?: readonly string[];
  /** The named volumes that the tasks mount. The SDK looks up their agent. */
  readonly namedVolumes?: readonly VolumeRequest[];
  /** The tasks do not start on an agent whose maintenance begins within this time. Default: 0. */
  readonly maintenanceLeadSeconds?: number;
  /** Whether each task needs a different agent. Default: false. */
  readonly onePerAgent?: boolean;
  /** The tasks take the best fit, instead of being spread. Set it for work that ends by itself. Default: false. */
  readonly batch?: boolean;
  /**
   * Where the workload's other tasks run, with one agent id for each. The master spreads the tasks over zones and agents, together
   * with those of the other demands in the `group`. Default: only the tasks of this demand are spread.
   */
  readonly replicas?: { readonly group: string; readonly agentIds: readonly string[] };
  /** With `protectOtherTasks`: whether a budget allows preempting these tasks, so that they may use lent resources. */
  readonly preemptible?: boolean;
  /**
   * Unique in the framework, and required by the next four fields. An offer whose `demand_id` is this id is for these tasks
   * only. Launch them with this `demandId`.
   */
  readonly id?: string;
  /** The tasks start together or not at all, and are preempted together. Their offers arrive in one event. At most 500. */
  readonly gang?: boolean;
  /** A gang prefers agents that agree in this: `zone`, `region`, `hostname`, or an attribute such as `rack`. */
  readonly colocateBy?: string;
  /**
   * How long a task runs at most, with its grace period. It may then use resources that are held for work that starts later.
   * It does not start on an agent whose maintenance begins within this time.
   */
  readonly timeLimitSeconds?: number;
  /** The tasks may use any held resources, and are preempted when the holder can start. Default: false. */
  readonly backfill?: boolean;
  /** Orders the demands of a role, in milliseconds since the epoch. Default: when the master first saw the demand. */
  readonly waitingSinceMs?: number;
  /** The user whose past usage orders the demand within its role. Give the tasks the label `TEPUI_CREATED_BY` with this name. */
  readonly owner?: string;
}

/** Limits on the preemption and the other planned stops of a framework's tasks. */
export interface DisruptionBudgets {
  /** Groups of tasks that keep a minimum number of healthy members. */
  readonly budgets: readonly DisruptionBudget[];
  /** Minimums that every planned stop keeps. If the list is omitted, the master retains the previous one. */
  readonly planned?: readonly PlannedBudget[];
  /** Whether tasks outside all budgets are never preempted. Default: false. */
  readonly protectOtherTasks?: boolean;
  /** With this list, even an empty one, the master holds the resources of tasks in restart groups when they end. */
  readonly restarts?: readonly Restart[];
  /** The framework is still recovering, so the master also keeps what `restarts` omits. Default: false. */
  readonly areRestartsPartial?: boolean;
  /** The tasks that each agent runs, for which a new agent of a pool keeps room. Only the built-in frameworks may state them. */
  readonly onEveryAgent?: readonly Demand[];
}

/** A group of tasks, and how many of them must stay healthy. */
export interface DisruptionBudget {
  /** The name that `tepui why` shows. */
  readonly name: string;
  /** The group consists of the tasks whose ids start with one of these prefixes. */
  readonly taskIdPrefixes: readonly string[];
  /** Preemption leaves at least this many tasks that are running, not unhealthy and not being killed. */
  readonly minHealthy: number;
}

/** A minimum that drains, volume moves, backups that pause tasks, preemption and kills with the cause `update` keep. */
export interface PlannedBudget {
  /** The name that a waiting or refused stop shows, such as "service /db". */
  readonly name: string;
  /** The budget covers the tasks whose ids start with one of these prefixes. A task can be in several budgets. */
  readonly taskIdPrefixes: readonly string[];
  /** A stop leaves this many instances that are running and ready. An instance is a task, or a task group. */
  readonly minHealthy: number;
  /** The number of instances, if volumes tie them to their agents. Otherwise a drain expects replacements elsewhere. */
  readonly instances?: number;
}

/** The master's notice that it will kill tasks to make room for others. */
export interface PreemptionNotice {
  /** Accept this inverse offer (ACCEPT_INVERSE_OFFERS) to have the tasks killed at once. */
  readonly inverseOfferId: string;
  /** The tasks that will be killed. Other tasks on their agent keep running. */
  readonly taskIds: readonly string[];
  /** When the master kills the tasks, in milliseconds since the epoch. Their grace period starts then. */
  readonly killAtMs: number;
}
