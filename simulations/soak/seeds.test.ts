// Regression tests for seeds that once failed. `npm run sim:soak` searches for new ones.

import { describe, expect, test } from "vitest";
import { IS_THOROUGH } from "../../test/support/thorough.ts";
import { type Report, runSeed } from "./run.ts";
import { loadSeeds } from "./seed-files.ts";

/** Longer runs take several seconds each. */
const QUICK_TICKS_MAX = 1_000;
// Not in CI: further seeds, which are long.
const SEEDS = loadSeeds().filter(({ ticks }) => IS_THOROUGH || ticks <= QUICK_TICKS_MAX);

function explain({ seed, ticks, failure }: Report): string {
  return `${failure?.checker}: ${failure?.message}\nnpm run sim -- --seed ${seed} --ticks ${ticks}`;
}

describe("regression seeds", () => {
  test("are present", () => {
    expect(SEEDS.length).toBeGreaterThan(0);
  });

  test.each(SEEDS)("$seed: $checker: $message", async ({ seed, ticks }) => {
    const report = await runSeed({ seed, ticks });
    expect(report.failure, explain(report)).toBeNull();
  });
});
