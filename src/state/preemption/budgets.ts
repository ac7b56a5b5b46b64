// Counts the healthy tasks of a framework's disruption budgets.
import type { ClusterState, Framework, Task } from "../model.ts";
import { protectsOtherTasks } from "./lending.ts";
import type { Budget } from "./model.ts";

export class Budgets {
  readonly #framework: Framework;
  readonly #protectsOthers: boolean;
  readonly #byPrefix = new Map<string, Budget>();
  /** The distinct prefix lengths, longest first. */
  readonly #lengths: readonly number[];
  /** Counted on first use, because that reads all tasks of the framework. */
  #healthy: Map<Budget, number> | null = null;

  constructor(state: ClusterState, framework: Framework) {
    this.#framework = framework;
    this.#protectsOthers = protectsOtherTasks(state, framework);
    for (const budget of state.preemption.statements.get(framework.id)?.budgets ?? [])
      for (const prefix of budget.taskIdPrefixes) this.#byPrefix.set(prefix, budget);
    this.#lengths = [...new Set([...this.#byPrefix.keys()].map(({ length }) => length))].sort(
      (a, b) => b - a,
    );
  }

  get protectsAll(): boolean {
    return this.#protectsOthers && this.#byPrefix.size === 0;
  }

  /** Whether the tasks may be preempted together. */
  allows(tasks: readonly Task[]): boolean {
    if (this.#byPrefix.size === 0) return !this.#protectsOthers;
    this.count(tasks, -1);
    const isAllowed = this.isKept(tasks);
    this.count(tasks, 1);
    return isAllowed;
  }

  /** Whether the budgets of these tasks are met, given that the tasks no longer count as healthy. */
  isKept(victims: readonly Task[]): boolean {
    return victims.every((task) => {
      const budget = this.#budgetOf(task);
      if (budget === undefined) return !this.#protectsOthers;
      return !isHealthy(task) || (this.#counts().get(budget) ?? 0) >= budget.minHealthy;
    });
  }

  /** @param change -1 if the tasks were chosen as victims, and 1 to undo that */
  count(tasks: readonly Task[], change: 1 | -1): void {
    for (const task of tasks) {
      const budget = isHealthy(task) ? this.#budgetOf(task) : undefined;
      if (budget !== undefined) this.#counts().set(budget, (this.#counts().get(budget) ?? 0) + change);
    }
  }

  #counts(): Map<Budget, number> {
    if (this.#healthy !== null) return this.#healthy;
    const healthy = new Map<Budget, number>();
    for (const task of this.#framework.tasks.values()) {
      const budget = isHealthy(task) && task.preempted === undefined ? this.#budgetOf(task) : undefined;
      if (budget !== undefined) healthy.set(budget, (healthy.get(budget) ?? 0) + 1);
    }
    this.#healthy = healthy;
    return healthy;
  }

  #budgetOf({ id }: Task): Budget | undefined {
    for (const length of this.#lengths) {
      const budget = length > id.length ? undefined : this.#byPrefix.get(id.slice(0, length));
      if (budget !== undefined) return budget;
    }
    return undefined;
  }
}

function isHealthy({ state, kill, isUnhealthy }: Task): boolean {
  return state === "TASK_RUNNING" && kill === null && isUnhealthy !== true;
}
