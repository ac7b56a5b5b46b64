// Regression tests for seeds that once failed. `npm run sim:soak` searches for new ones.
import { describe, expect, test } from "vitest";
import { type Report, runSeed } from "./run.ts";
import { loadSeeds } from "./seed-files.ts";

function explain({ seed, ticks, failure }: Report): string {
  return `${failure?.checker}: ${failure?.message}\nnpm run sim -- --seed ${seed} --ticks ${ticks}`;
}

describe("regression seeds", () => {
  test("are present", () => {
    expect(loadSeeds().length).toBeGreaterThan(0);
  });

  test.each(loadSeeds())("$seed: $checker: $message", async ({ seed, ticks }) => {
    const report = await runSeed({ seed, ticks });
    expect(report.failure, explain(report)).toBeNull();
  });
});
