// Runs a test in a simulated cluster. If it fails, reruns it to find a minimal list of faults.
import { type Attempt, attempt, drawSeed, type Test } from "./attempt.ts";
import type { HappenedFault } from "./cluster.ts";
import { explained, writeLog } from "./failure.ts";
import { withoutOtherListeners } from "./process/uncaught.ts";
import { processHere } from "./process/user-process.ts";
import { shrink } from "./shrinking.ts";
import { msOf } from "./spans.ts";
import type { Cluster, SimulationOptions, SimulationReport } from "./types.ts";

/** In real time. */
const SHRINK_MS = 3_000;

/**
 * Runs a test against its own simulated cluster, in virtual time. Masters and agents run production code; machines,
 * network, disks and clocks are simulated. Timers in the test and its schedulers take no real time. The test starts
 * once a leader is elected and all agents have registered.
 *
 * If the test fails, it is rerun with fewer faults (see `shrinkFor`), so it must not keep state between runs.
 * @param options the cluster's size and the seed
 * @param test receives the cluster; may be async
 * @returns the seed, the trace hash and the elapsed virtual time
 * @throws the test's error, or a scheduler's uncaught error, with the seed and the faults appended to its message
 */
export async function simulate(
  options: SimulationOptions,
  test: (cluster: Cluster) => unknown,
): Promise<SimulationReport> {
  if (processHere() !== undefined) throw new Error("simulate() cannot be called inside a simulation");
  const seed = String(options.seed ?? drawSeed());
  return withoutOtherListeners(async () => {
    const first = await attempt({ seed, options, test, happens: () => true });
    if (first.failure === undefined) return first.report;
    throw await new Inquiry(seed, options, test, first).explain();
  });
}

/** Shrinks and reports a failed run. */
class Inquiry {
  readonly #seed: string;
  readonly #options: SimulationOptions;
  readonly #test: Test;
  readonly #first: Attempt;
  /** The most recent failing attempt. */
  #failing: Attempt;

  constructor(seed: string, options: SimulationOptions, test: Test, first: Attempt) {
    this.#seed = seed;
    this.#options = options;
    this.#test = test;
    this.#first = first;
    this.#failing = first;
  }

  async explain(): Promise<Error> {
    const { shrinkFor = SHRINK_MS, signal } = this.#options;
    const { faults } = this.#first;
    const lookMs = msOf(shrinkFor, '"shrinkFor"');
    const until = performance.now() + lookMs;
    let differs = false;
    let isShortest = lookMs === 0;
    if (performance.now() < until && signal?.aborted !== true) {
      const again = await this.#try(faults);
      differs = again.report.hash !== this.#first.report.hash;
      isShortest = differs || (await this.#shrink(until));
    }
    const attempt = this.#failing;
    const folder = await writeLog(attempt, this.#options.logDir ?? this.#options.logFolder);
    return explained({ attempt, differs, isShortest, faultsBefore: faults.length, logFolder: folder });
  }

  /** Returns false if shrinking timed out. */
  async #shrink(until: number): Promise<boolean> {
    let hadTime = true;
    await shrink(this.#first.faults, async (some) => {
      hadTime = performance.now() <= until && this.#options.signal?.aborted !== true;
      return hadTime ? (await this.#try(some)).failure !== undefined : undefined;
    });
    return hadTime;
  }

  async #try(faults: readonly HappenedFault[]): Promise<Attempt> {
    const wanted = new Set(faults.map(({ run, number }) => `${run} ${number}`));
    const tried = await attempt({
      ...{ seed: this.#seed, options: this.#options, test: this.#test },
      happens: (run, number) => wanted.has(`${run} ${number}`),
    });
    if (tried.failure !== undefined) this.#failing = tried;
    return tried;
  }
}
