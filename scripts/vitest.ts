// Starts vitest for `npm test` and `npm run test:system`.
import { runSteps } from "./steps.ts";

/** Runs the given projects of vitest.config.ts, unless the arguments select projects themselves. */
export function runVitest(projects: readonly string[], args: readonly string[]): void {
  const hasProject = args.some((arg) => arg.startsWith("--project"));
  const selection = hasProject ? [] : projects.map((project) => `--project=${project}`);
  runSteps([{ name: "tests", command: ["vitest", "run", ...selection, ...args] }]);
}
