// Counts the work of the control plane in a simulated cluster with the settings of `tepui setup`.

import { vi } from "vitest";
import { encodeEntry } from "../../../../src/state/codec.ts";
import type { Event } from "../../../../src/state/events.ts";
import type { Task } from "../../../../src/state/model.ts";
import { Search } from "../../../../src/state/scheduling/victims/search.ts";
import { attempt } from "../../../../src/testkit/attempt.ts";
import { committedEvents } from "../../../../src/testkit/master-log.ts";
import type { AgentSpec, Cluster, SimulationOptions } from "../../../../src/testkit/types.ts";
import type { ClusterWorld } from "../../../../src/testkit/world.ts";

export interface Work {
  readonly entries: number;
  readonly events: readonly Event[];
  readonly logBytes: number;
  readonly offers: number;
  readonly searches: number;
  /** How often the leader has looked up a task, or passed one in a loop. */
  readonly taskReads: number;
}

/** Returns the searches for room that the action causes, for passes and for samples. Each says first what it leaves out. */
export async function countSearches(action: () => Promise<unknown>): Promise<number> {
  const spy = vi.spyOn(Search.prototype, "restrict");
  await action();
  const { size } = new Set(spy.mock.contexts);
  spy.mockRestore();
  return size;
}

export class Meter {
  readonly world: ClusterWorld;
  #taskReads = 0;

  constructor(world: ClusterWorld) {
    this.world = world;
  }

  async measure(action: () => Promise<unknown>): Promise<Work> {
    const before = (await committedEvents(this.world.mostUpToDate())).length;
    const { frameworks, format } = this.world.state();
    for (const { tasks } of frameworks.values()) this.#countReads(tasks);
    this.#taskReads = 0;
    const searches = await countSearches(action);
    const taskReads = this.#taskReads;
    const entries = (await committedEvents(this.world.mostUpToDate())).slice(before);
    const events = entries.flatMap((entry) => entry.events);
    return {
      entries: entries.length,
      events,
      logBytes: entries.reduce((sum, entry) => sum + encodeEntry(entry, format).length, 0),
      offers: events.flatMap((event) => (event.kind === "OffersMade" ? event.offers : [])).length,
      searches,
      taskReads,
    };
  }

  /** Counts at the state itself, so that no code can read tasks without being noticed. */
  #countReads(tasks: Map<string, Task>): void {
    const prototype: object = Object.create(Map.prototype);
    for (const name of ["get", "values", "entries", "keys", "forEach", Symbol.iterator] as const) {
      const value = (...args: unknown[]): unknown => {
        this.#taskReads += name === "get" ? 1 : tasks.size;
        return Reflect.apply(Map.prototype[name], tasks, args);
      };
      Object.defineProperty(prototype, name, { value });
    }
    Object.setPrototypeOf(tasks, prototype);
  }
}

export async function inCluster<Value>(
  agents: readonly AgentSpec[],
  scenario: (cluster: Cluster, meter: Meter) => Promise<Value>,
  options: Pick<SimulationOptions, "namespaces" | "tasks"> = {},
): Promise<Value> {
  const values: Value[] = [];
  const { failure } = await attempt({
    seed: "1",
    options: { masters: 1, agents, namespaces: { a: {}, b: {} }, ...options },
    shouldInject: () => true,
    test: async (cluster, world) => values.push(await scenario(cluster, new Meter(world))),
  });
  if (failure !== undefined) throw failure.error;
  return values[0] as Value;
}
