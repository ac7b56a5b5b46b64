// Runs a test with many seeds. A function cannot be sent to another thread, so only a test module uses all cores.
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { type Attempt, randomSeed } from "../attempt.ts";
import { durationToMs } from "../durations.ts";
import type { SimulationOptions } from "../types.ts";
import { runSeed, runSeeds, type Scenario, type Search, type SeedResults } from "./seeds.ts";

interface SearchResult extends Pick<SeedResults, "passed"> {
  readonly failed?: Attempt;
}

/** @returns the runs in the order of their seeds */
export async function searchSeeds(scenario: Scenario, module: URL | undefined): Promise<SearchResult> {
  const { seed, seeds, searchFor, signal } = scenario.options;
  if (seeds === undefined && searchFor === undefined) {
    const only = await runSeed(scenario, seed ?? randomSeed());
    return only.failure === undefined ? { passed: [only] } : { passed: [], failed: only };
  }
  const search: Search = {
    shared: new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT)),
    lastSeed: seeds ?? Infinity,
    deadline: searchFor === undefined ? Infinity : Date.now() + durationToMs(searchFor, '"searchFor"'),
  };
  const workers = module === undefined ? [] : startWorkers(scenario.options, module, search);
  try {
    const others = Promise.allSettled(workers.map(resultsOf));
    const own = await runSeeds(scenario, search);
    if (signal?.aborted && own.failed) return own;
    const all = [own, ...(await others).map(unwrap)];
    const passed = all
      .flatMap((each) => each.passed)
      .sort((a, b) => Number(a.report.seed) - Number(b.report.seed));
    const [failedSeed] = all.flatMap((each) => each.failedSeed ?? []).sort((a, b) => a - b);
    if (failedSeed === own.failedSeed || failedSeed === undefined) return { ...own, passed };
    const failed = await runSeed(scenario, failedSeed);
    if (failed.failure === undefined)
      throw new Error(
        `seed ${failedSeed} failed and then passed: the test uses something that is not simulated, or keeps state between runs`,
      );
    return { passed, failed };
  } finally {
    await Promise.all(workers.map((worker) => worker.terminate()));
  }
}

function startWorkers(
  { tasks: _, signal: __, from, ...rest }: SimulationOptions,
  module: URL,
  search: Search,
): readonly Worker[] {
  const options = { ...rest, ...(from && { from: from instanceof URL ? fileURLToPath(from) : from }) };
  const workerData = { options, module: module.href, search };
  return Array.from(
    { length: Math.min(availableParallelism(), search.lastSeed) - 1 },
    () => new Worker(new URL("./seed-worker.ts", import.meta.url), { workerData }),
  );
}

function resultsOf(worker: Worker): Promise<SeedResults> {
  return new Promise((resolve, reject) => {
    worker.once("message", resolve).once("error", reject);
    worker.once("exit", (code) => reject(new Error(`a thread of the simulation exited with code ${code}`)));
  });
}

function unwrap(result: PromiseSettledResult<SeedResults>): SeedResults {
  if (result.status === "rejected") throw result.reason;
  return result.value;
}
