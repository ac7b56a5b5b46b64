// Starts vitest for `npm test` and `npm run test:system`.
import { runSteps } from "./steps.ts";

/**
 * Runs the given projects of vitest.config.ts, unless the arguments select projects themselves.
 * @param skipsSlowFiles omits the files of test/suites/full-only.ts
 */
export function runVitest(
  projects: readonly string[],
  args: readonly string[],
  skipsSlowFiles = false,
): void {
  // Vitest's --exclude does not apply to projects.
  process.env.TEPUI_SKIP_SLOW_FILES = skipsSlowFiles ? "1" : "";
  const hasProject = args.some((arg) => arg.startsWith("--project"));
  const selection = hasProject ? [] : projects.map((project) => `--project=${project}`);
  runSteps([{ name: "tests", command: ["vitest", "run", ...selection, ...args] }]);
}
