// The rules that select the code that `npm run test:mutants` mutates, and the tests that must notice.
import { globSync } from "node:fs";
import { createRequire } from "node:module";
import { ROOT } from "./sandbox.ts";

const IMPORT_RULES: readonly { name: string; from: { path: string[] } }[] = createRequire(import.meta.url)(
  "../../.dependency-cruiser.cjs",
).forbidden;
const PURE = IMPORT_RULES.filter(({ name }) => name === "core-without-node")
  .flatMap(({ from }) => from.path)
  .map((path) => new RegExp(path));
const API_AND_CLI = /^src\/(api|cli|frameworks\/[^/]+\/api)\//;
/** Stryker's mutators that change a condition. */
const DECISIONS = ["ConditionalExpression", "EqualityOperator", "LogicalOperator", "BooleanLiteral"];

export const TESTS = ["test/{unit,scripts,common}/**/*.test.ts", "simulations/**/*.test.ts"];

/** These test other code, or would not fit into a mutant's budget. An entry can only lower the score. */
export const SKIPPED_TESTS = [
  "test/unit/{agents,bench,dns,docs,http,suites,ui}/**",
  "test/unit/frameworks/docker/uploads/**",
  "simulations/mutants/**",
  "test/unit/placement/agreement/**",
];

const isPure = (file: string) => PURE.some((pattern) => pattern.test(file));

export function targetFiles(): readonly string[] {
  const files = globSync("src/**/*.ts", { cwd: ROOT, exclude: ["**/*.d.ts"] });
  return files.filter((file) => isPure(file) || API_AND_CLI.test(file)).sort();
}

export function isInPopulation(targetFile: string, mutator: string): boolean {
  return isPure(targetFile) || DECISIONS.includes(mutator);
}
