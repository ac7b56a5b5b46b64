// The one check before a planned stop. Drains, volume moves, pauses for backups, updates and preemption all count the stops
// that the others have begun, so two of them cannot each take the same spare instance.

import type { TaskId } from "../../kernel/ids.ts";
import { partition } from "../../kernel/lists.ts";
import { formatCount } from "../../kernel/text/format-count.ts";
import { declaredReadiness } from "../declarations/readiness.ts";
import { frameworkOf } from "../lookups.ts";
import type { ClusterState, Framework, Task } from "../model.ts";
import { isLeaving } from "../named-volumes/model.ts";
import type { PlannedBudget } from "../scheduling/model.ts";
import { taskIdsNear } from "../scheduling/shares/task-index.ts";

/** A budget that a stop would break. */
export interface Shortfall {
  readonly budget: PlannedBudget;
  /** The healthy instances now, and how many of them the stop would take. */
  readonly healthy: number;
  readonly stopped: number;
  /** The stopped instances' tasks. */
  readonly tasks: readonly Task[];
}

interface Index {
  readonly byPrefix: ReadonlyMap<string, readonly { readonly budget: PlannedBudget }[]>;
  readonly lengths: readonly number[];
}

const INDEXES = new WeakMap<readonly PlannedBudget[], Index>();

/** Caches what it reads, so it is valid for one state. */
export class PlannedStops {
  readonly #state: ClusterState;
  readonly #instances = new Map<PlannedBudget, readonly (readonly Task[])[]>();
  #frozenUsers: ReadonlySet<string> | undefined;

  constructor(state: ClusterState) {
    this.#state = state;
  }

  /**
   * An instance that fails its check also keeps running while the minimum is not met, as under Kubernetes' policy
   * IfHealthyBudget: the stop of one member causes an election, in which the check of a quorum fails on the others.
   * @param begun further tasks that count as stopped
   */
  shortfalls(tasks: readonly Task[], begun: ReadonlySet<Task> = new Set()): readonly Shortfall[] {
    const stopping = new Set(tasks);
    const budgets = new Map(
      tasks.flatMap((task) => this.#budgetsOf(task).map((budget) => [budget, task.frameworkId] as const)),
    );
    const isHealthy = (instance: readonly Task[]) => instance.every((task) => this.isHealthy(task));
    return [...budgets].flatMap(([budget, frameworkId]) => {
      const [taken, others] = partition(
        this.#runningInstances(frameworkOf(this.#state, frameworkId), budget),
        (instance) => instance.some((task) => stopping.has(task)),
      );
      const { length: left } = others.filter(
        (instance) =>
          isHealthy(instance) && instance.every((task) => !begun.has(task) && this.#staysUp(task)),
      );
      if (taken.length === 0 || left >= budget.minHealthy) return [];
      const { length: stopped } = taken.filter(isHealthy);
      return { budget, healthy: left + stopped, stopped, tasks: taken.flat() };
    });
  }

  /** Whether the task runs, passes its checks, and is not about to be stopped. */
  isHealthy(task: Task): boolean {
    const state = this.#state;
    return (
      this.#keepsRunning(task) &&
      task.isUnhealthy !== true &&
      declaredReadiness(state, frameworkOf(state, task.frameworkId), task) === undefined
    );
  }

  #keepsRunning(task: Task): boolean {
    return (
      task.state === "TASK_RUNNING" &&
      task.kill === null &&
      this.#state.agents.get(task.agentId)?.deactivation?.drain == null &&
      !this.#losesVolume(task)
    );
  }

  /**
   * False for a preemption's victim, which may yet be spared, and on a disconnected agent, which may be down.
   * Such a task counts neither as healthy nor as free to stop.
   */
  #staysUp({ agentId, preempted }: Task): boolean {
    return preempted === undefined && this.#state.agents.get(agentId)?.connection.kind === "connected";
  }

  #losesVolume({ frameworkId, id }: Task): boolean {
    const state = this.#state;
    this.#frozenUsers ??= new Set(
      [...state.namedVolumes.values()]
        .filter((volume) => volume.move?.phase === "stopping" || isLeaving(state, volume))
        .flatMap(({ users }) => users.map((user) => `${user.frameworkId} ${user.taskId}`)),
    );
    return this.#frozenUsers.has(`${frameworkId} ${id}`);
  }

  #budgetsOf({ frameworkId, id }: Task): readonly PlannedBudget[] {
    const budgets = this.#state.preemption.statements.get(frameworkId)?.plannedBudgets;
    if (budgets === undefined) return [];
    const { byPrefix, lengths } = indexOf(budgets);
    return lengths.flatMap((length) => byPrefix.get(id.slice(0, length)) ?? []).map(({ budget }) => budget);
  }

  /** A task group is one instance. */
  #runningInstances(framework: Framework, budget: PlannedBudget): readonly (readonly Task[])[] {
    const known = this.#instances.get(budget);
    if (known !== undefined) return known;
    const tasks = [...candidateIds(framework, budget)]
      .flatMap((id) => framework.tasks.get(id) ?? [])
      .filter((task) => task.state !== "TASK_FINISHED" && this.#budgetsOf(task).includes(budget));
    const instances = [...Map.groupBy(tasks, ({ id, group }) => group?.number ?? id).values()];
    const running = instances.filter((instance) => instance.every((task) => this.#keepsRunning(task)));
    this.#instances.set(budget, running);
    return running;
  }
}

function candidateIds(framework: Framework, { taskIdPrefixes }: PlannedBudget): Iterable<TaskId> {
  const [prefix = "", other] = taskIdPrefixes;
  return (other === undefined ? taskIdsNear(framework, prefix) : undefined) ?? framework.tasks.keys();
}

function indexOf(budgets: readonly PlannedBudget[]): Index {
  const known = INDEXES.get(budgets);
  if (known !== undefined) return known;
  const entries = budgets.flatMap((budget) => budget.taskIdPrefixes.map((prefix) => ({ prefix, budget })));
  const index = {
    byPrefix: Map.groupBy(entries, ({ prefix }) => prefix),
    lengths: [...new Set(entries.map(({ prefix }) => prefix.length))],
  };
  INDEXES.set(budgets, index);
  return index;
}

/**
 * Whether the stop takes a healthy instance. Updates and backups wait only for such a shortfall, because they
 * may repair an unhealthy service or save its data.
 */
export function takesHealthy({ stopped }: Shortfall): boolean {
  return stopped > 0;
}

/** Whether the stop would break the budget even if all its instances were healthy. */
export function isPermanent({ budget: { instances, minHealthy }, stopped }: Shortfall): boolean {
  return instances !== undefined && instances - stopped < minHealthy;
}

/** Describes the shortfall, as a phrase that follows the budget's name. */
export function shortfallDetail({ budget, healthy, stopped }: Shortfall): string {
  const instances = formatCount(healthy, "healthy instance");
  return stopped === 0
    ? `it has ${instances}, fewer than its minimum of ${budget.minHealthy}, and needs those that may still recover`
    : `stopping ${stopped} of its ${instances} would leave fewer than its minimum of ${budget.minHealthy}`;
}

export function shortfallText(shortfall: Shortfall): string {
  return `${shortfall.budget.name}: ${shortfallDetail(shortfall)}`;
}
