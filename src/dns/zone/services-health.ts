// Task health according to the instance state that the services framework stores.
import type { TaskHealth } from "./task-records.ts";

interface StoredInstance {
  readonly tasks?: Readonly<Record<string, StoredTask | undefined>>;
}

interface StoredTask {
  readonly id?: unknown;
  readonly isReady?: unknown;
  readonly health?: { readonly isHealthy?: unknown };
}

interface Reporter {
  /** The store that reported the health. */
  readonly owner: string;
  readonly framework: string;
}

export class ServicesHealth {
  /** Task ids by instance key. */
  readonly #tasks = new Map<string, readonly string[]>();
  readonly #reports = new Map<string, Reporter & { readonly health: TaskHealth }>();

  /**
   * @param instance null if it is healthy or gone
   * @returns the ids of the tasks whose health may have changed
   */
  update(instanceKey: string, { owner, framework }: Reporter, instance: string | null): readonly string[] {
    const before = this.#tasks.get(instanceKey) ?? [];
    const now = instance === null ? [] : reportsIn(instance);
    for (const id of before) this.#reports.delete(id);
    for (const { id, health } of now) this.#reports.set(id, { owner, framework, health });
    const ids = now.map(({ id }) => id);
    if (ids.length > 0) this.#tasks.set(instanceKey, ids);
    else this.#tasks.delete(instanceKey);
    return [...new Set([...before, ...ids])];
  }

  /** A store's reports apply only to the tasks of its own framework and principal. */
  healthOf(taskId: string, framework: string, owner: string): TaskHealth {
    const report = this.#reports.get(taskId);
    const applies = report?.framework === framework && (report.owner === owner || report.owner === "");
    return report !== undefined && applies ? report.health : "healthy";
  }
}

interface HealthReport {
  readonly id: string;
  readonly health: TaskHealth;
}

function reportsIn(text: string): readonly HealthReport[] {
  return Object.values(parseInstance(text)?.tasks ?? {}).flatMap((task): HealthReport[] => {
    if (typeof task?.id !== "string") return [];
    // A task that is not ready is never served. A task whose first health check is pending is still served as a last
    // resort.
    if (task.isReady === false) return [{ id: task.id, health: "unhealthy" }];
    if (task.health?.isHealthy === true) return [];
    return [{ id: task.id, health: task.health === undefined ? "pending" : "unhealthy" }];
  });
}

/** The value is untrusted: any client with write access to the store can set it. */
function parseInstance(text: string): StoredInstance | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? value : null;
  } catch {
    return null;
  }
}
