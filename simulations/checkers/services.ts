// Checks the services framework under faults: an instance is persisted in the store before it runs, and never runs
// twice.
import { instanceIdOf } from "../../src/frameworks/services/core/tasks/find-task.ts";
import type { HistoryEntry } from "../../src/master/types.ts";
import type { SimContainer } from "../../src/testkit/virtual/sim-runtime.ts";
import { type Check, createCheck } from "./check.ts";

const check: Check = createCheck("services");
const INSTANCE_KEY = "instance/";

export class ServiceInstances {
  /** Ids of all instances that were ever in the store. */
  readonly #persisted = new Set<string>();
  /** The latest container of each instance. */
  readonly #containers = new Map<string, SimContainer>();

  get started(): number {
    return this.#containers.size;
  }

  committed({ events }: HistoryEntry): void {
    for (const event of events) {
      if (event.kind !== "StoreChanged") continue;
      for (const { key } of event.put)
        if (key.startsWith(INSTANCE_KEY)) this.#persisted.add(key.slice(INSTANCE_KEY.length));
    }
  }

  containerStarted(container: SimContainer): void {
    const { taskId, machine } = container;
    const id = instanceIdOf(taskId) ?? "";
    check(this.#persisted.has(id), "an instance runs that was never persisted", () => ({ taskId, machine }));
    const other = this.#containers.get(id);
    check(other === undefined || !isRunning(other), "an instance runs twice", () => ({
      taskId,
      machine,
      other: other?.machine,
    }));
    this.#containers.set(id, container);
  }
}

function isRunning({ waitStatus, life }: SimContainer): boolean {
  return waitStatus === null && life.alive;
}
