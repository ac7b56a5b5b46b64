// Checks the conditions of `cluster.always`.
import type { WorkloadViews } from "./built-ins/views.ts";
import { formatVirtualDuration } from "./durations.ts";
import { currentProcess } from "./process/user-process.ts";
import type { Incarnation } from "./virtual/event-loop.ts";
import type { ClusterWorld } from "./world.ts";

const CHECK_INTERVAL_MS = 100;
const SERVICES_EXPLAINED_MAX = 5;

export class Invariants {
  readonly #world: ClusterWorld;
  readonly #views: WorkloadViews;
  readonly #now: () => number;
  readonly #checks = new Set<() => void>();
  readonly #life: Incarnation = { name: "always", alive: true };
  #isPolling = false;

  /** @param now milliseconds since the test started */
  constructor(world: ClusterWorld, views: WorkloadViews, now: () => number) {
    this.#world = world;
    this.#views = views;
    this.#now = now;
  }

  /** @returns a function that removes the condition @throws Error if the condition does not hold now */
  add(condition: () => unknown): () => void {
    if (typeof condition !== "function")
      throw new Error("cluster.always() needs a function, such as () => count > 0");
    const process = currentProcess();
    // Created here, so that its stack shows the line of the test.
    const violation = new Error();
    const evaluate = (): void => this.#evaluate(condition, violation);
    const check = (): void => (process === undefined ? evaluate() : process.enter(evaluate));
    check();
    this.#checks.add(check);
    if (!this.#isPolling) this.#startPolling();
    return () => void this.#checks.delete(check);
  }

  /** @throws Error if a condition does not hold */
  check(): void {
    for (const check of this.#checks) check();
  }

  #startPolling(): void {
    const { loop } = this.#world;
    const poll = (): void => {
      loop.schedule(CHECK_INTERVAL_MS * 1_000, this.#life, poll);
      this.check();
    };
    this.#isPolling = true;
    // A task can be replaced between two polls.
    this.#world.onTaskStopping = () => void loop.schedule(0, this.#life, () => this.check());
    poll();
  }

  #evaluate(condition: () => unknown, violation: Error): void {
    this.#views.viewed.clear();
    const result = condition();
    if (result instanceof Promise) throw new Error("the condition of cluster.always() must not be async");
    if (result === undefined || result) return;
    const services = [...this.#views.viewed]
      .slice(0, SERVICES_EXPLAINED_MAX)
      .flatMap((path) => this.#explain(path));
    const frames = violation.stack?.replace(/^.*/, "");
    violation.message = [
      `cluster.always() failed after ${formatVirtualDuration(this.#now())}: ${condition}`,
      ...services,
    ].join("\n");
    violation.stack = `Error: ${violation.message}${frames}`;
    throw violation;
  }

  #explain(path: string): readonly string[] {
    const { healthy, running, instances, state } = this.#views.service(path);
    const counts = `${path} has ${healthy} healthy and ${running} running of ${instances} instances`;
    // The scheduler may not have noticed the failure yet, so the first line of its diagnosis can have another count.
    return state === "running" ? [counts] : [counts, ...this.#views.diagnose(path).slice(1)];
  }
}
