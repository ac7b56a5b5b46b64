// `npm run bench`: runs the benchmarks and rewrites the documented figures, or compares two commits.
import { CHECKOUT } from "../test/support/old-version.ts";
import { runAgainst } from "./suite/against.ts";
import { parseOptions, selectParts } from "./suite/benchmark.ts";
import { BENCHMARKS, type Benchmark } from "./suite/catalog.ts";
import { PAGES, PUBLISHED, problemOf, writePages } from "./suite/pages.ts";
import { currentOrigin, loadResults, saveResult } from "./suite/results.ts";
import { type RunOptions, runAlone, runBenchmark } from "./suite/run.ts";

const [first = "-", ...rest] = process.argv.slice(2);
if (!first.startsWith("-")) {
  const benchmark = BENCHMARKS.find(({ name }) => name === first.trim().toLowerCase());
  if (benchmark === undefined)
    console.error(
      `unknown benchmark '${first}'; expected one of: ${BENCHMARKS.map(({ name }) => name).join(", ")}`,
    );
  process.exit(benchmark === undefined ? 1 : await runAlone(benchmark, rest, CHECKOUT));
}

const options = parseOptions(
  `Runs the benchmarks one after the other, saves their results in .bench, and rewrites the documented figures.
To run one with its own options, which saves nothing: npm run bench -- NAME --help.

Durations on two cores, about ${Math.round(BENCHMARKS.reduce((sum, { seconds }) => sum + seconds, 0) / 60)} minutes in all:
${BENCHMARKS.map(describe).join("\n")}`,
  {
    only: ["", "the benchmarks to run, separated by commas; the others keep their figures and dates"],
    with: ["", "options for the one benchmark of --only, such as '--agents 400'"],
    render: [false, "write the documentation from the newest saved results, without measuring"],
    against: ["", "alternate with this commit and report what became worse; saves this checkout's results"],
    rounds: [3, "rounds per commit for --against; one round cannot tell a change from noise"],
    tolerance: [10, "the smallest change that --against reports, in percent"],
    timeout: [60, "minutes after which a benchmark fails"],
  },
);
const names = selectParts(
  options.only,
  BENCHMARKS.map(({ name }) => name),
);
const selected = BENCHMARKS.filter(({ name }) => names.has(name));

function describe({ name, seconds, needsRoot, about }: Benchmark): string {
  return `  ${name.padEnd(12)}${String(seconds).padStart(4)} s  ${about}${needsRoot ? "; needs root" : ""}`;
}

async function measure(run: RunOptions): Promise<void> {
  for (const benchmark of selected) {
    console.error(`\n== ${benchmark.name}, about ${benchmark.seconds} s`);
    const [origin, started] = [currentOrigin(CHECKOUT), performance.now()];
    const outcome = await runBenchmark(benchmark, run);
    if (currentOrigin(CHECKOUT).key !== origin.key)
      throw new Error(`the sources changed while ${benchmark.name} was running`);
    saveResult(CHECKOUT, benchmark.name, { origin, outcome });
    console.error(
      `== ${benchmark.name} ${outcome.kind} in ${Math.round((performance.now() - started) / 1_000)} s`,
    );
  }
}

/** @returns whether the selected benchmarks have complete results */
function publish(): boolean {
  const results = new Map([...loadResults(CHECKOUT)].filter(([name]) => names.has(name)));
  if (results.size === 0) throw new Error("there are no saved results");
  writePages(CHECKOUT, BENCHMARKS, results);
  console.log(`Wrote ${[...PAGES, PUBLISHED].join(", ")} and the chart`);
  const failed = selected.filter((benchmark) => problemOf(benchmark, results) !== null);
  for (const benchmark of failed)
    console.log(`No new figures: ${benchmark.name} ${problemOf(benchmark, results)}`);
  return failed.length === 0;
}

async function main(): Promise<boolean> {
  const interrupted = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"])
    process.on(signal, () => interrupted.abort(new Error(`stopped by ${signal}`)));
  const run = {
    directory: CHECKOUT,
    args: options.with.split(" ").filter(Boolean),
    timeoutMs: Math.round(options.timeout * 60_000),
    signal: interrupted.signal,
  };
  const { against: revision, rounds, render } = options;
  if (options.with !== "" && selected.length !== 1) throw new Error("--with needs one benchmark in --only");
  if (revision === "") {
    if (!render) await measure(run);
    return publish();
  }
  if (render) throw new Error("--against and --render exclude each other");
  if (rounds < 1) throw new Error("--rounds must be at least 1");
  return await runAgainst(selected, { ...run, revision, rounds, tolerance: options.tolerance / 100 });
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
