// Starts vitest for `npm test` and `npm run test:system`.
import { runSteps, type Step } from "./steps.ts";

export const RESUME = "--resume";

/**
 * Runs the given projects of vitest.config.ts, unless the arguments select projects themselves.
 * @param args for vitest, apart from `--resume`, which skips the files that have passed
 * @param selections limit the run to their files: see `filesOf` in test/suites/parts.ts
 */
export function vitestStep(
  projects: readonly string[],
  args: readonly string[],
  selections: readonly string[] = [],
): Step {
  const hasProject = args.some((arg) => arg.startsWith("--project"));
  const selection = hasProject ? [] : projects.map((project) => `--project=${project}`);
  return {
    name: "tests",
    command: ["vitest", "run", ...selection, ...args.filter((arg) => arg !== RESUME)],
    // Vitest's --exclude does not apply to projects.
    env: { TEPUI_TEST_SELECTION: selections.join(), TEPUI_TEST_RESUME: args.includes(RESUME) ? "1" : "" },
  };
}

export function runVitest(...args: Parameters<typeof vitestStep>): void {
  runSteps([vitestStep(...args)]);
}
