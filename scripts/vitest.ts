// Starts vitest for `npm test` and `npm run test:system`.
import { runSteps } from "./steps.ts";

/**
 * Runs the given projects of vitest.config.ts, unless the arguments select projects themselves.
 * @param selections limit the run to their files: see `filesOf` in test/suites/shards.ts
 */
export function runVitest(
  projects: readonly string[],
  args: readonly string[],
  selections: readonly string[] = [],
): void {
  // Vitest's --exclude does not apply to projects.
  if (selections.length > 0) process.env.TEPUI_TEST_SELECTION = selections.join();
  const hasProject = args.some((arg) => arg.startsWith("--project"));
  const selection = hasProject ? [] : projects.map((project) => `--project=${project}`);
  runSteps([{ name: "tests", command: ["vitest", "run", ...selection, ...args] }]);
}
