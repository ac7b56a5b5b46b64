// Collects the warnings and assumptions of a running simulation.
import { listOf } from "./format.ts";

/** @param behavior continues "the tasks of /web" */
export type Assume = (behavior: string) => void;

export class Notes {
  readonly #warnings = new Set<string>();
  readonly #assumptions = new Set<string>();
  /** The workloads, by their assumed behavior. */
  readonly #assumed = new Map<string, Set<string>>();

  warn(warnings: readonly string[]): void {
    for (const warning of warnings) this.#warnings.add(warning);
  }

  assume(assumption: string): void {
    this.#assumptions.add(assumption);
  }

  assumeFor(workload: string): Assume {
    return (behavior) =>
      void this.#assumed.set(behavior, (this.#assumed.get(behavior) ?? new Set<string>()).add(workload));
  }

  get warnings(): readonly string[] {
    return [...this.#warnings];
  }

  get assumptions(): readonly string[] {
    const ofTasks = [...this.#assumed].map(
      ([behavior, names]) => `the tasks of ${listOf([...names].sort())} ${behavior}`,
    );
    return [...this.#assumptions, ...ofTasks];
  }
}
