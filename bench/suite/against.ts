// `npm run bench -- --against REV`: alternates this checkout with another commit, and reports what became worse.
import { existsSync } from "node:fs";
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SOURCES_VARIABLE } from "../pipeline/cluster.ts";
import type { Benchmark } from "./catalog.ts";
import { type Comparison, compareRounds } from "./compare.ts";
import { currentOrigin, git, saveResult } from "./results.ts";
import { hasProgram, type RunOptions, runBenchmark } from "./run.ts";
import { reference, type Table, toMarkdown } from "./table.ts";

export interface AgainstOptions extends RunOptions {
  readonly revision: string;
  readonly rounds: number;
  /** A fraction. */
  readonly tolerance: number;
}

/** @returns whether something was compared, nothing failed and nothing became worse */
export async function runAgainst(
  benchmarks: readonly Benchmark[],
  options: AgainstOptions,
): Promise<boolean> {
  const other = await mkdtemp(join(tmpdir(), "tepui-bench-against-"));
  const [comparisons, skipped, failures]: [Comparison[], string[], string[]] = [[], [], []];
  try {
    await checkOut(options, other);
    for (const benchmark of benchmarks) {
      const baseline = baselineOf(benchmark, other, options);
      const result = baseline === null ? null : await alternate(benchmark, baseline, options);
      if (result === null) skipped.push(benchmark.name);
      else if (typeof result === "string") failures.push(`${benchmark.name} ${result}`);
      else comparisons.push(...result);
    }
  } finally {
    await rm(other, { recursive: true, force: true });
  }
  printComparisons(comparisons, options.revision);
  if (skipped.length > 0)
    console.log(`Skipped, because ${options.revision} cannot run them: ${skipped.join(", ")}`);
  for (const failure of failures) console.log(`Failed: ${failure}`);
  return (
    comparisons.length > 0 && failures.length === 0 && comparisons.every(({ verdict }) => verdict !== "worse")
  );
}

/** A clone rather than an archive, because benchmarks take earlier releases from the history as peers. */
async function checkOut({ directory, revision }: AgainstOptions, target: string): Promise<void> {
  const commit = git(directory, "rev-parse", "--revs-only", `${revision}^{commit}`);
  if (commit === "") throw new Error(`--against needs a commit, not '${revision}'`);
  git(directory, "clone", "--shared", "--no-checkout", ".", target);
  git(target, "checkout", "--detach", commit);
  await symlink(join(directory, "node_modules"), join(target, "node_modules"));
}

/** The other commit's own benchmark if it has one, otherwise this checkout's with that commit's processes. */
function baselineOf(benchmark: Benchmark, other: string, options: RunOptions): RunOptions | null {
  const hasSuite = existsSync(join(other, "bench/suite/catalog.ts"));
  if (hasSuite && hasProgram(benchmark, other)) return { ...options, directory: other };
  return benchmark.runsOtherSources ? { ...options, env: { [SOURCES_VARIABLE]: other } } : null;
}

/** Every other round is in reverse order. Returns the reason if the benchmark fails. */
async function alternate(
  benchmark: Benchmark,
  baseline: RunOptions,
  options: AgainstOptions,
): Promise<readonly Comparison[] | string> {
  const before = { name: options.revision, options: baseline, rounds: [] as (readonly Table[])[] };
  const after = { name: "this checkout", options, rounds: [] as (readonly Table[])[] };
  for (let round = 1; round <= options.rounds; round++)
    for (const side of round % 2 === 1 ? [before, after] : [after, before]) {
      console.error(`\n== ${benchmark.name}, round ${round} of ${options.rounds}, ${side.name}`);
      const origin = currentOrigin(options.directory);
      const outcome = await runBenchmark(benchmark, side.options);
      if (side === after && origin.key === currentOrigin(options.directory).key)
        saveResult(options.directory, benchmark.name, { origin, outcome });
      if (outcome.kind === "failed") return `${outcome.reason} on ${side.name}`;
      side.rounds.push(outcome.tables);
    }
  const comparisons = compareRounds(before.rounds, after.rounds, options.tolerance);
  return comparisons.length > 0 ? comparisons : "has no figure on both commits";
}

function printComparisons(comparisons: readonly Comparison[], revision: string): void {
  const [worse = [], better = []] = ["worse", "better"].map((verdict) =>
    comparisons.filter((each) => each.verdict === verdict),
  );
  const rows = [...worse, ...better].map(({ name, before, after, verdict }) => [
    ...[name, before, after],
    ...[reference(after.value / before.value, "×"), verdict],
  ]);
  if (rows.length > 0)
    console.log(
      `\n${toMarkdown({ columns: ["Figure", revision, "This checkout", "Ratio", "Result"], rows })}`,
    );
  console.log(
    `\nOf ${comparisons.length} figures, ${worse.length} became worse and ${better.length} better.`,
  );
}
