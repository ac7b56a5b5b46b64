// Runs a test in a simulated cluster. If it fails, reruns it to find a minimal list of faults.

import { type Attempt, type AttemptOptions, attempt, randomSeed } from "./attempt.ts";
import type { InjectedFault } from "./cluster.ts";
import { durationToMs } from "./durations.ts";
import { annotateError, writeLog } from "./failure.ts";
import { loadFork } from "./fork/fork.ts";
import { checkSimulationOptions } from "./options.ts";
import { withoutOtherListeners } from "./process/uncaught.ts";
import { currentProcess } from "./process/user-process.ts";
import { combineFindings, findingLines, formatSeeds } from "./report/format.ts";
import { shrink } from "./shrink.ts";
import type { Cluster, SimulationOptions, SimulationReport } from "./types.ts";

/** In real time. */
const SHRINK_MS = 3_000;
/** A test with many seeds already needs a longer timeout than the default of test runners. */
const SHRINK_WITH_SEEDS_MS = 20_000;

/**
 * Runs a test against its own simulated cluster, in virtual time. Masters and agents run production code; machines,
 * network, disks and clocks are simulated. Timers in the test and its schedulers take no real time. The test starts
 * once a leader is elected and all agents have registered.
 *
 * If the test fails, it is rerun with fewer faults (see `shrinkFor`), so it must not keep state between runs.
 * @param options the cluster's size and the seed
 * @param test receives the cluster; may be async
 * @returns the seed, the trace hash and the elapsed virtual time; with `seeds`, those of the last run. The findings cover
 * all runs, and are also printed to standard error
 * @throws the test's error, or a scheduler's uncaught error, with the seed and the faults appended to its message
 */
export async function simulate(
  options: SimulationOptions,
  test: (cluster: Cluster) => unknown,
): Promise<SimulationReport> {
  if (currentProcess() !== undefined) throw new Error("simulate() cannot be called inside a simulation");
  checkSimulationOptions(options);
  const { from, at, masters } = options;
  const fork = from === undefined ? undefined : await loadFork(from, at, masters);
  const shared = { options, fork, test, stackCache: new Map() };
  const run = async (seed: string): Promise<SimulationReport> => {
    const first = await attempt({ seed, ...shared, shouldInject: () => true });
    if (first.failure === undefined) return first.report;
    throw await new FailureAnalysis({ seed, ...shared }, first).explain();
  };
  return withoutOtherListeners(async () => {
    const { seed, seeds } = options;
    const runs: SimulationReport[] = [];
    for (let number = 1; number < (seeds ?? 1); number++) runs.push(await run(String(number)));
    const last = await run(String(seeds ?? seed ?? randomSeed()));
    runs.push(last);
    const report = { ...last, ...combineFindings(runs) };
    if (options.quiet !== true)
      printFindings(
        report,
        runs.map((each) => each.seed),
      );
    return report;
  });
}

function printFindings(report: SimulationReport, seeds: readonly string[]): void {
  const lines = findingLines(report);
  if (lines.length > 0)
    process.stderr.write(`simulation passed with ${formatSeeds(seeds)}\n${lines.join("\n")}\n`);
}

type Run = Omit<AttemptOptions, "shouldInject">;

/** Shrinks and reports a failed run. */
class FailureAnalysis {
  readonly #run: Run;
  readonly #options: SimulationOptions;
  readonly #first: Attempt;
  /** The most recent failing attempt. */
  #failing: Attempt;

  constructor(run: Run, first: Attempt) {
    this.#run = run;
    this.#options = run.options;
    this.#first = first;
    this.#failing = first;
  }

  async explain(): Promise<Error> {
    const {
      seeds,
      shrinkFor = seeds === undefined ? SHRINK_MS : SHRINK_WITH_SEEDS_MS,
      signal,
    } = this.#options;
    const { faults } = this.#first;
    const shrinkMs = durationToMs(shrinkFor, '"shrinkFor"');
    const deadline = performance.now() + shrinkMs;
    let isNondeterministic = false;
    let isMinimal = shrinkMs === 0;
    if (performance.now() < deadline && signal?.aborted !== true) {
      const again = await this.#try(faults);
      isNondeterministic = again.report.hash !== this.#first.report.hash;
      isMinimal = isNondeterministic || (await this.#shrink(deadline));
    }
    const attempt = this.#failing;
    const dir = await writeLog(attempt, this.#options.logDir ?? this.#options.logFolder);
    return annotateError({
      attempt,
      isNondeterministic,
      isMinimal,
      faultsBefore: faults.length,
      logDir: dir,
    });
  }

  /** Returns false if shrinking timed out. */
  async #shrink(deadline: number): Promise<boolean> {
    let hadTime = true;
    await shrink(this.#first.faults, async (subset) => {
      hadTime = performance.now() <= deadline && this.#options.signal?.aborted !== true;
      return hadTime ? (await this.#try(subset)).failure !== undefined : undefined;
    });
    return hadTime;
  }

  async #try(faults: readonly InjectedFault[]): Promise<Attempt> {
    const selected = new Set(faults.map(({ run, number }) => `${run} ${number}`));
    const result = await attempt({
      ...this.#run,
      shouldInject: (run, number) => selected.has(`${run} ${number}`),
    });
    if (result.failure !== undefined) this.#failing = result;
    return result;
  }
}
