// Runs one mutant in its own process. It patches modules as they load, then runs seeds until a checker fails or the
// time budget is spent. Prints one line of JSON.
//
// Arguments: the mutant's id ("none" for the unmodified source), the world, the first seed, the ticks, the budget in
// seconds, and optionally `once` to run only the first seed.
import { registerHooks } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { CheckFailure } from "../checkers/check.ts";
import { WORLDS, type WorldName } from "../worlds/index.ts";
import type { Features, Preset } from "../worlds/workloads/features.ts";
import { MUTANTS } from "./catalogue.ts";
import { applyEdits, type Edit, type Mutant } from "./mutant.ts";

/** The result of a seed search. */
export interface SearchResult {
  readonly found: {
    readonly seed: number;
    readonly tick: number;
    readonly checker: string;
    readonly message: string;
    /** The checker's details, as JSON. */
    readonly details: string;
  } | null;
  readonly runs: number;
  readonly ticks: number;
  readonly seconds: number;
}

interface RunResult {
  readonly failure: CheckFailure | null;
  readonly tick: number;
}

const DETAILS_LENGTH_MAX = 1_000;

const root = join(import.meta.dirname, "..", "..");

function applyOnLoad(edits: readonly Edit[]): void {
  const files = new Map(edits.map(({ file }) => [pathToFileURL(join(root, file)).href, file]));
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const file = files.get(url);
      if (file === undefined || loaded.source == null) return loaded;
      const text =
        typeof loaded.source === "string"
          ? loaded.source
          : Buffer.from(loaded.source as Uint8Array).toString();
      return { ...loaded, source: applyEdits(file, text, edits) };
    },
  });
}

type Run = (seed: string, ticks: number) => Promise<RunResult | null>;

/**
 * Imports the world only now, so that its modules are patched.
 * @returns a function that runs a seed, or returns null to skip it
 */
async function loadWorld(world: string, { likely, features = {} }: Partial<Mutant> = {}): Promise<Run> {
  if (world === "raft") {
    const { raftSwarm } = await import("../worlds/raft/options.ts");
    const { RaftWorld } = await import("../worlds/raft/world.ts");
    return async (seed, ticks) => {
      const options = raftSwarm(seed, ticks);
      return likely?.(options) === false ? null : new RaftWorld(options).run();
    };
  }
  const { drawFeatures, PRESETS } = await import("../worlds/workloads/features.ts");
  return async (seed, ticks) => {
    const has = drawFeatures(seed, PRESETS[world as Preset] ?? {});
    if (Object.entries(features).some(([name, isOn]) => has[name as keyof Features] !== isOn)) return null;
    return (await WORLDS[world as WorldName](seed, ticks, null)).run();
  };
}

function toDetection(
  { checker, message, details }: CheckFailure,
  seed: number,
  tick: number,
): SearchResult["found"] {
  const text = JSON.stringify(details, (_key, part) => (typeof part === "bigint" ? String(part) : part));
  return { seed, tick, checker, message, details: text.slice(0, DETAILS_LENGTH_MAX) };
}

async function search(arguments_: readonly string[]): Promise<SearchResult> {
  const [id, world = "raft", first, length, budgetS, once] = arguments_;
  const mutant = MUTANTS.find((candidate) => candidate.id === id);
  if (mutant === undefined && id !== "none") throw new Error(`there is no mutant ${id}`);
  if (mutant !== undefined) applyOnLoad(mutant.edits);
  const run = await loadWorld(world, mutant);
  const started = performance.now();
  const seconds = (): number => (performance.now() - started) / 1_000;
  let ticks = 0;
  let runs = 0;
  for (let seed = Number(first); ; seed++) {
    const result = await run(String(seed), Number(length));
    if (result === null) continue;
    const { failure, tick } = result;
    ticks += tick;
    runs += 1;
    const found = failure && toDetection(failure, seed, tick);
    const isDone = found !== null || once === "once" || seconds() > Number(budgetS);
    if (isDone) return { found, runs, ticks, seconds: Math.round(seconds() * 10) / 10 };
  }
}

process.stdout.write(`${JSON.stringify(await search(process.argv.slice(2)))}\n`);
process.exit(0);
