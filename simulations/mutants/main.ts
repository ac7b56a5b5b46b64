// `npm run sim:mutants`: checks that the simulations detect each injected bug. Fails if a mutant survives or no longer
// applies.
import { parseArgs } from "node:util";
import { BUGS } from "./bugs.ts";
import { IMPOSSIBLE, MUTANTS } from "./catalogue.ts";
import { bugOf, type Mutant } from "./mutant.ts";
import { type Outcome, runMutant } from "./run-mutant.ts";

const HELP = `Usage: npm run sim:mutants -- [options]
  --only N      mutants of bug N, or one mutant such as 2b; several with commas
  --list        list the bugs and their mutants without running them
  --jobs N      mutants to run in parallel (default: 1)
  --budget-s N  seconds for each mutant, after which no further seed is tried (default: 120)
  --details     print the checkers' details
  --help        show this help`;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function list(mutants: readonly Mutant[]): number {
  for (const [bug, description] of Object.entries(BUGS)) {
    print(`${bug.padEnd(4)} ${description}`);
    for (const mutant of mutants) if (String(bugOf(mutant)) === bug) printMutant(mutant);
    for (const impossible of IMPOSSIBLE) {
      if (String(impossible.bug) === bug) print(`     impossible: ${impossible.why}`);
    }
  }
  return 0;
}

function printMutant({ id, world, why, edits }: Mutant): void {
  print(`     ${id.padEnd(4)} ${world.padEnd(10)} ${why}`);
  for (const { file } of edits) print(`${" ".repeat(21)}${file}`);
}

function describe({ id, ticks }: Mutant, outcome: Outcome): string {
  const name = id.padEnd(4);
  if (outcome.kind === "broken") return `${name} BROKEN ${outcome.why}`;
  const { found, runs, ticks: spent, seconds } = outcome.search;
  if (found === null) return `${name} SURVIVED ${runs} seeds of ${ticks} ticks in ${seconds} s`;
  const summary = `seed ${found.seed}, tick ${found.tick}, ${found.checker}: ${found.message}`;
  const effort = `(${runs} seeds, ${spent} ticks, ${seconds} s)`;
  const verdict = outcome.kind === "found" ? "found" : "BASELINE FAILURE: the unmodified source fails too";
  return `${name} ${verdict} ${summary} ${effort}`;
}

/** @returns the number of mutants that were not detected */
async function runAll(
  mutants: readonly Mutant[],
  { jobs, budgetS, details }: { readonly jobs: number; readonly budgetS: number; readonly details: boolean },
): Promise<number> {
  const queue = [...mutants];
  let missed = 0;
  const work = async (): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      const outcome = await runMutant(next, budgetS);
      if (outcome.kind !== "found") missed += 1;
      print(describe(next, outcome));
      if (details && "search" in outcome) print(`     ${outcome.search.found?.details}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return missed;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      only: { type: "string" },
      list: { type: "boolean", default: false },
      jobs: { type: "string", default: "1" },
      "budget-s": { type: "string", default: "120" },
      details: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  const jobs = Number(values.jobs);
  const budgetS = Number(values["budget-s"]);
  if (values.help || !(jobs >= 1) || !(budgetS >= 0)) {
    print(HELP);
    return 2;
  }
  const selected = values.only?.split(",");
  const mutants = MUTANTS.filter(
    (mutant) =>
      selected === undefined || selected.includes(mutant.id) || selected.includes(String(bugOf(mutant))),
  );
  if (values.list) return list(mutants);
  const missed = await runAll(mutants, { jobs, budgetS, details: values.details });
  print(`${mutants.length - missed} of ${mutants.length} mutants found`);
  return missed === 0 && mutants.length > 0 ? 0 : 1;
}

process.exitCode = await main();
