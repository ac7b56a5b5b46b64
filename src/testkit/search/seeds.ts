// Runs seeds in one thread. All threads take their seeds in order from one counter, and finish the run that they have begun, so
// the lowest failing seed does not depend on their number.
import { type Attempt, type AttemptOptions, attempt } from "../attempt.ts";
import { loadFork } from "../fork/fork.ts";
import type { Cluster, SimulationOptions } from "../types.ts";

export type Test = (cluster: Cluster) => unknown;
export type Scenario = Omit<AttemptOptions, "seed" | "shouldInject">;

export interface Search {
  /** The last seed that a thread has taken, and whether the search has stopped. */
  readonly shared: Int32Array;
  readonly lastSeed: number;
  /** No seed but the first starts after this real time, in milliseconds since the epoch. */
  readonly deadline: number;
}

export interface SeedResults {
  readonly passed: readonly Pick<Attempt, "report" | "situations">[];
  readonly failedSeed?: number;
}

const [TAKEN, STOPPED] = [0, 1];

/** @param test a function, or the URL of a module that exports it */
export async function loadScenario(given: SimulationOptions, test: Test | URL): Promise<Scenario> {
  const module: { readonly test?: Test } & Pick<SimulationOptions, "tasks"> =
    test instanceof URL ? await import(test.href) : { test };
  if (typeof module.test !== "function")
    throw new Error(
      `the test must be a function, or the URL of a module that exports one as "test", got ${test}`,
    );
  const options = { ...given, ...(module.tasks && { tasks: module.tasks }) };
  const { from, at, masters } = options;
  const fork = from === undefined ? undefined : await loadFork(from, at, masters);
  return { options, fork, test: module.test, stackCache: new Map() };
}

export function runSeed(scenario: Scenario, seed: string | number): Promise<Attempt> {
  return attempt({ ...scenario, seed: String(seed), shouldInject: () => true });
}

export async function runSeeds(
  scenario: Scenario,
  { shared, lastSeed, deadline }: Search,
): Promise<SeedResults & { readonly failed?: Attempt }> {
  const passed: SeedResults["passed"][number][] = [];
  while (
    Atomics.load(shared, STOPPED) === 0 &&
    (Date.now() < deadline || Atomics.load(shared, TAKEN) === 0)
  ) {
    const seed = Atomics.add(shared, TAKEN, 1) + 1;
    if (seed > lastSeed) break;
    const result = await runSeed(scenario, seed);
    if (result.failure !== undefined) {
      Atomics.store(shared, STOPPED, 1);
      return { passed, failedSeed: seed, failed: result };
    }
    passed.push({ report: result.report, situations: result.situations });
  }
  return { passed };
}
