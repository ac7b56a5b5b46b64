// Recovers the deployments, and the health of each instance, from the changes of the services' records.
import { configVersionOf, containerHasHealthCheck } from "../../frameworks/services/core/run-spec.ts";
import type { StateEntry } from "../../frameworks/services/core/state/entries.ts";
import type { Deployment, Group, Instance, RunSpec } from "../../frameworks/services/model.ts";
import type { Millis } from "../../kernel/ids.ts";
import { addHealth, type TaskLife } from "../../testkit/fork/task-lives.ts";

export interface ServiceChange {
  /** By path. Undefined deletes the service. */
  readonly specs: ReadonlyMap<string, RunSpec | undefined>;
  readonly groups: readonly Group[];
  /** The services whose canaries were promoted. */
  readonly promoted?: readonly string[];
}

/** What only the services know about a task. */
export interface ServiceTask {
  /** See `versionKey`. */
  readonly version: string;
  /** Combines all its health and readiness checks. */
  readonly health: TaskLife["health"];
  /** A user or a health check of the scheduler had it killed, so that it was replaced with the same version. */
  isRestarted: boolean;
}

/** The tasks with one key run the same program with the same configuration. */
export function versionKey(spec: RunSpec, container: string): string {
  return `${spec.definition.id} ${configVersionOf(spec)} ${container}`;
}

export class ServiceChangeReader {
  /** The desired versions at the start. */
  readonly initial: ReadonlyMap<string, RunSpec | undefined>;
  /** By id, oldest first. */
  readonly tasks: Map<string, ServiceTask> = new Map();
  readonly #versions = new Map<string, RunSpec>();
  readonly #desired = new Map<string, RunSpec | undefined>();
  /** By deployment: the services that have canaries. */
  readonly #canaries = new Map<string, readonly string[]>();

  constructor(initial: readonly StateEntry[], at: Millis) {
    this.initial = this.read(initial, at).specs;
  }

  /** @param entries those of one store change */
  read(entries: readonly StateEntry[], at: Millis): ServiceChange {
    const specs = new Map<string, RunSpec | undefined>();
    for (const entry of entries)
      if (entry.kind === "spec" && entry.value)
        this.#versions.set(`${entry.id}@${entry.version}`, entry.value);
    for (const entry of entries)
      if (entry.kind === "wanted") specs.set(entry.id, this.#versions.get(`${entry.id}@${entry.value}`));
    for (const [id, spec] of specs) this.#desired.set(id, spec);
    for (const entry of entries)
      if (entry.kind === "instance" && entry.value) this.#readInstance(entry.value, at);
    const promoted = entries.flatMap((entry) =>
      entry.kind === "deployment" && entry.value ? this.#readPromotions(entry.value) : [],
    );
    return {
      specs,
      ...(promoted.length > 0 && { promoted }),
      groups: entries.flatMap((entry) => (entry.kind === "group" ? (entry.value ?? []) : [])),
    };
  }

  #readPromotions({ id, canaries, steps }: Deployment): readonly string[] {
    if (canaries === undefined) return [];
    const before = this.#canaries.get(id) ?? [];
    this.#canaries.set(id, Object.keys(canaries));
    // Another deployment may have taken a service over.
    const own = new Set(steps.flat().map(({ specId }) => specId));
    return before.filter((specId) => canaries[specId] === undefined && own.has(specId));
  }

  #readInstance({ specId, specVersion, tasks, condition, goal, notice }: Instance, at: Millis): void {
    const spec = this.#versions.get(`${specId}@${specVersion}`);
    const desired = this.#desired.get(specId);
    if (spec === undefined) return;
    const isCurrent = desired !== undefined && configVersionOf(desired) === configVersionOf(spec);
    for (const [container, { id, health, isReady }] of Object.entries(tasks)) {
      const task = this.tasks.getOrInsertComputed(id, () => ({
        version: versionKey(spec, container),
        health: [],
        isRestarted: false,
      }));
      task.isRestarted ||= condition === "Killing" && goal === "Running" && notice === undefined && isCurrent;
      const awaitsHealth = health === undefined && containerHasHealthCheck(spec, container);
      if (isReady !== false && !awaitsHealth) addHealth(task.health, health?.isHealthy ?? isReady, at);
    }
  }
}
