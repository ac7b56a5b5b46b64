// Task health according to the instance state that the services framework stores.
import type { TaskHealth } from "./named-task.ts";

interface KeptInstance {
  readonly tasks?: Readonly<Record<string, KeptTask | undefined>>;
}

interface KeptTask {
  readonly id?: unknown;
  readonly isReady?: unknown;
  readonly health?: { readonly isHealthy?: unknown };
}

interface Judge {
  /** The store that reported the health. */
  readonly owner: string;
  readonly framework: string;
}

export class ServicesHealth {
  /** Task ids by instance key. */
  readonly #tasks = new Map<string, readonly string[]>();
  readonly #judged = new Map<string, Judge & { readonly health: TaskHealth }>();

  /**
   * @param instance null if it is healthy or gone
   * @returns the ids of the tasks whose health may have changed
   */
  take(place: string, { owner, framework }: Judge, instance: string | null): readonly string[] {
    const before = this.#tasks.get(place) ?? [];
    const now = instance === null ? [] : judgedIn(instance);
    for (const id of before) this.#judged.delete(id);
    for (const { id, health } of now) this.#judged.set(id, { owner, framework, health });
    const ids = now.map(({ id }) => id);
    if (ids.length > 0) this.#tasks.set(place, ids);
    else this.#tasks.delete(place);
    return [...new Set([...before, ...ids])];
  }

  /** A store's reports apply only to the tasks of its own framework and principal. */
  of(taskId: string, framework: string, owner: string): TaskHealth {
    const by = this.#judged.get(taskId);
    const mayJudge = by?.framework === framework && (by.owner === owner || by.owner === "");
    return by !== undefined && mayJudge ? by.health : "well";
  }
}

interface Judged {
  readonly id: string;
  readonly health: TaskHealth;
}

function judgedIn(text: string): readonly Judged[] {
  return Object.values(read(text)?.tasks ?? {}).flatMap((task): Judged[] => {
    if (typeof task?.id !== "string") return [];
    // Unlike a task that awaits its first health check, a task that is not ready is never used as a last resort.
    if (task.isReady === false) return [{ id: task.id, health: "unhealthy" }];
    if (task.health?.isHealthy === true) return [];
    return [{ id: task.id, health: task.health === undefined ? "unproven" : "unhealthy" }];
  });
}

/** The value is untrusted: any client with write access to the store can set it. */
function read(text: string): KeptInstance | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? value : null;
  } catch {
    return null;
  }
}
