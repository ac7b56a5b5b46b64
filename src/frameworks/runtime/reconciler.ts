// Decides when a core reconciles its tasks: after each subscription, periodically, and for a launch without a status update.
// It asks again until the master responds, because a call can be lost and a master that is being restored stays silent.
// The SDK keeps a reconciliation from overtaking the task's ACCEPT.
import type { SchedulerAction, TaskRef } from "./core.ts";
import {
  RECONCILE_ALL_INTERVAL_MS,
  RECONCILE_TASKS_MAX,
  UNREPORTED_CHECK_MS,
  UNREPORTED_PROGRESS_MIN,
  UNREPORTED_TASKS_PER_CHECK,
} from "./limits.ts";

export class Reconciler {
  /** If false, all tasks are reconciled only after a subscription. */
  isPeriodic = true;
  readonly #retryMs: number;
  /** The tasks that wait for a status update, in the order of their deadlines. */
  readonly #unconfirmed = new Map<string, { readonly task: TaskRef; readonly at: number }>();
  /** No deadline in `#unconfirmed` is earlier. */
  #retryAt = Number.POSITIVE_INFINITY;
  /** The tasks of a large framework that the implicit reconciliation has not reported yet. */
  readonly #unreported = new Map<string, TaskRef>();
  #nextCheck: { readonly at: number; readonly sizeBefore: number } | undefined;
  #requested: TaskRef[] = [];
  /** Undefined while the framework is not subscribed. */
  #reconcileAllAt: number | undefined;

  /** @param retryMs how long a task may be without the status update that the core expects */
  constructor(retryMs: number) {
    this.#retryMs = retryMs;
  }

  /** When `flush` must be called again, or infinity. */
  get dueAt(): number {
    const at = this.#reconcileAllAt;
    return at === undefined
      ? Number.POSITIVE_INFINITY
      : Math.min(at, this.#retryAt, this.#nextCheck?.at ?? at);
  }

  onSubscribed(): void {
    this.#reconcileAllAt = Number.NEGATIVE_INFINITY;
  }

  onDisconnected(): void {
    this.#reconcileAllAt = undefined;
  }

  /** Call it for every launch. */
  expect(task: TaskRef, nowMs: number): void {
    const at = nowMs + this.#retryMs;
    this.#unconfirmed.delete(task.taskId);
    this.#unconfirmed.set(task.taskId, { task, at });
    this.#retryAt = Math.min(this.#retryAt, at);
  }

  /** Call it for every status update, and for a task that the core gives up. */
  confirm(taskId: string): void {
    this.#unconfirmed.delete(taskId);
    this.#unreported.delete(taskId);
  }

  /** Reconciles the task once, at the end of the step. */
  request(task: TaskRef): void {
    this.#requested.push(task);
  }

  /**
   * Returns the calls that are due. Call it at the end of every step.
   * @param liveTasks lists every task that has not ended
   */
  flush(liveTasks: () => readonly TaskRef[], nowMs: number): readonly SchedulerAction[] {
    const requested = this.#requested;
    if (requested.length > 0) this.#requested = [];
    if (this.#reconcileAllAt === undefined) return [];
    if (nowMs < this.#reconcileAllAt)
      return explicitCalls([...requested, ...this.#overdue(nowMs), ...this.#omitted(nowMs)]);
    this.#reconcileAllAt = this.isPeriodic ? nowMs + RECONCILE_ALL_INTERVAL_MS : Number.POSITIVE_INFINITY;
    this.#unconfirmed.clear();
    this.#retryAt = Number.POSITIVE_INFINITY;
    this.#unreported.clear();
    const all = liveTasks();
    // Asking for each task as well would make the master report all of them twice.
    const [tasks, later] = all.length > RECONCILE_TASKS_MAX ? [[], all] : [all, []];
    for (const task of later) this.#unreported.set(task.taskId, task);
    this.#checkLater(nowMs);
    for (const task of tasks) this.expect(task, nowMs);
    // Implicit reconciliation finds the tasks that the core does not know.
    return [...explicitCalls([...tasks, ...requested]), { kind: "reconcile", tasks: [] }];
  }

  /** Returns some of the tasks that remain once the responses to the implicit reconciliation have stopped. */
  #omitted(nowMs: number): readonly TaskRef[] {
    if (this.#nextCheck === undefined || nowMs < this.#nextCheck.at) return [];
    const hasStopped = this.#nextCheck.sizeBefore - this.#unreported.size < UNREPORTED_PROGRESS_MIN;
    const tasks = hasStopped ? [...this.#unreported.values()].slice(0, UNREPORTED_TASKS_PER_CHECK) : [];
    for (const task of tasks) {
      this.#unreported.delete(task.taskId);
      this.expect(task, nowMs);
    }
    this.#checkLater(nowMs);
    return tasks;
  }

  #checkLater(nowMs: number): void {
    const { size } = this.#unreported;
    this.#nextCheck = size === 0 ? undefined : { at: nowMs + UNREPORTED_CHECK_MS, sizeBefore: size };
  }

  #overdue(nowMs: number): readonly TaskRef[] {
    if (nowMs < this.#retryAt) return [];
    this.#retryAt = Number.POSITIVE_INFINITY;
    const tasks: TaskRef[] = [];
    for (const { task, at } of this.#unconfirmed.values()) {
      if (at <= nowMs) tasks.push(task);
      else {
        this.#retryAt = at;
        break;
      }
    }
    for (const task of tasks) this.expect(task, nowMs);
    return tasks;
  }
}

function explicitCalls(tasks: readonly TaskRef[]): readonly SchedulerAction[] {
  const calls: SchedulerAction[] = [];
  for (let from = 0; from < tasks.length; from += RECONCILE_TASKS_MAX)
    calls.push({ kind: "reconcile", tasks: tasks.slice(from, from + RECONCILE_TASKS_MAX) });
  return calls;
}
