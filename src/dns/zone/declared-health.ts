// Task health according to the declarations in the frameworks' stores.
import type { HealthChange } from "../changes.ts";
import type { TaskHealth } from "./task-records.ts";

export class DeclaredHealth {
  /** The latest change of each entry that lists tasks. */
  readonly #entries = new Map<string, HealthChange>();
  /** By `taskKey`, and then by entry. */
  readonly #reports = new Map<string, Map<string, TaskHealth>>();

  /** @returns the ids of the tasks whose health may have changed */
  update(change: HealthChange): readonly string[] {
    const { owner, framework, pendingTasks, unreadyTasks } = change;
    const entry = `${owner}/${framework}/${change.key}`;
    const previous = this.#entries.get(entry);
    const before = previous === undefined ? [] : [...previous.pendingTasks, ...previous.unreadyTasks];
    for (const id of before) {
      const key = taskKey(owner, framework, id);
      const reports = this.#reports.get(key);
      if (reports?.delete(entry) && reports.size === 0) this.#reports.delete(key);
    }
    for (const id of pendingTasks) this.#report(taskKey(owner, framework, id), entry, "pending");
    for (const id of unreadyTasks) this.#report(taskKey(owner, framework, id), entry, "unhealthy");
    if (pendingTasks.length + unreadyTasks.length > 0) this.#entries.set(entry, change);
    else this.#entries.delete(entry);
    return [...new Set([...before, ...pendingTasks, ...unreadyTasks])];
  }

  /** A store's declarations apply only to the tasks of its own framework and principal. The worst one counts. */
  healthOf(taskId: string, framework: string, owner: string): TaskHealth {
    if (this.#reports.size === 0) return "healthy";
    const reports =
      this.#reports.get(taskKey(owner, framework, taskId)) ??
      this.#reports.get(taskKey("", framework, taskId));
    if (reports === undefined) return "healthy";
    return [...reports.values()].includes("unhealthy") ? "unhealthy" : "pending";
  }

  #report(key: string, entry: string, health: TaskHealth): void {
    this.#reports.set(key, (this.#reports.get(key) ?? new Map()).set(entry, health));
  }
}

/** Principals and the names of frameworks can contain any separator. */
function taskKey(owner: string, framework: string, taskId: string): string {
  return `${owner.length} ${framework.length} ${owner}${framework}${taskId}`;
}
