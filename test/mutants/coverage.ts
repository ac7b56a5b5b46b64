// Runs the tests without a mutant, and records which mutants each of them reaches.
import { hash } from "node:crypto";
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import { FULL_ONLY } from "../suites/full-only.ts";
import type { Mutant } from "./generate.ts";
import { ROOT } from "./sandbox.ts";
import { SLOW_TESTS, TESTS } from "./targets.ts";
import type { RunTrial, TestRun } from "./trial.ts";

const CACHE = join(ROOT, "node_modules/.cache/mutant-coverage");
const BASELINE_TIMEOUT_MS = 120_000;
/** These need Vite's transforms or a process of their own. */
const ISOLATED = /\b(vi\.mock|vi\.doMock|limitOpenFiles)\(|\/web\/src\//;

export interface CoveringTest extends TestRun {
  readonly file: string;
}

/** It names mutants by their IDs. */
export interface Coverage {
  readonly atLoad: ReadonlySet<string>;
  readonly tests: readonly CoveringTest[];
}

/**
 * @param reuses whether to skip the unchanged test files. Outdated coverage can hide a kill, but cannot cause one.
 * @throws Error if a test fails
 */
export async function collectCoverage(
  run: RunTrial,
  mutants: readonly Mutant[],
  reuses: boolean,
): Promise<Coverage> {
  const ids = new Map(mutants.map((mutant) => [mutant.switch, mutant.id]));
  const failures: string[] = [];
  const measure = async (file: string) => {
    const { failure, passed, covered } = await run({ file, timeoutMs: BASELINE_TIMEOUT_MS });
    if (failure !== undefined) failures.push(`${file}: ${failure.message}`);
    const idsOf = (test: TestRun) =>
      [...new Set([...covered, ...test.covered])].flatMap((each) => ids.get(each) ?? []);
    return failure === undefined
      ? passed.map((test) => ({ ...test, file, covered: idsOf(test) }))
      : undefined;
  };
  const atLoad = new Set((await measure("test/mutants/load-targets.ts"))?.[0]?.covered);
  mkdirSync(CACHE, { recursive: true });
  const tests: CoveringTest[][] = [];
  for (const { file, source } of testFiles()) {
    const path = join(CACHE, hash("sha1", `${file}${source}`));
    const runs = reuses && existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : await measure(file);
    if (runs !== undefined) writeFileSync(path, JSON.stringify(runs));
    tests.push(runs ?? []);
  }
  if (failures.length > 0) throw new Error(`These tests fail without a mutant:\n${failures.join("\n")}`);
  return { atLoad, tests: tests.flat() };
}

function testFiles() {
  return globSync(TESTS, { cwd: ROOT })
    .sort()
    .filter((file) => ![...FULL_ONLY, ...SLOW_TESTS].some((pattern) => matchesGlob(file, pattern)))
    .map((file) => ({ file, source: readFileSync(join(ROOT, file), "utf8") }))
    .filter(({ source }) => !ISOLATED.test(source));
}

/** A constant is computed once, so any test that uses its file may depend on it. */
export function testsOf(
  mutant: Mutant,
  all: readonly Mutant[],
  { atLoad, tests }: Coverage,
): readonly CoveringTest[] {
  const related = atLoad.has(mutant.id) ? all.filter(({ file }) => file === mutant.file) : [mutant];
  const ids = new Set(related.map(({ id }) => id));
  return tests.filter(({ covered }) => covered.some((id) => ids.has(id)));
}
