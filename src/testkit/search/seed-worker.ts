// A worker thread that runs seeds of a test module.
import { parentPort, workerData } from "node:worker_threads";
import { withoutOtherListeners } from "../process/uncaught.ts";
import { setUpGlobals } from "../process/virtual-globals.ts";
import type { SimulationOptions } from "../types.ts";
import { loadScenario, runSeeds, type Search } from "./seeds.ts";

setUpGlobals();
const { options, module, search } = workerData as {
  options: SimulationOptions;
  module: string;
  search: Search;
};
const scenario = await loadScenario(options, new URL(module));
const { failed: _, ...results } = await withoutOtherListeners(() => runSeeds(scenario, search));
parentPort?.postMessage(results);
