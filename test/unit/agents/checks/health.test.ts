// Compares the health state machine with a reference model that evaluates the whole history each time.

import { expect, test } from "vitest";
import { evaluateHealth, type Health } from "../../../../src/agents/checks/health.ts";
import { fc } from "../../../support/seeded.ts";

interface Check {
  readonly passed: boolean;
  readonly atMs: number;
}

const configs = fc.record({
  graceMs: fc.nat(50),
  failuresMax: fc.integer({ min: 0, max: 4 }),
});
const checks = fc
  .array(fc.record({ passed: fc.boolean(), afterMs: fc.nat(20) }), { maxLength: 20 })
  .map((steps) => {
    let atMs = 0;
    return steps.map(({ passed, afterMs }): Check => {
      atMs += afterMs;
      return { passed, atMs };
    });
  });

/** Drops the failures in the grace period that precede the first success. */
function counted(history: readonly Check[], graceMs: number): readonly Check[] {
  const firstSuccess = history.findIndex(({ passed }) => passed);
  return history.filter(({ passed, atMs }, at) => {
    const wasHealthy = firstSuccess >= 0 && firstSuccess < at;
    return passed || wasHealthy || graceMs === 0 || atMs > graceMs;
  });
}

test("reports each counted failure and each recovery, and kills the task after too many consecutive failures", async () => {
  await fc.assert(
    fc.property(configs, checks, (config, history) => {
      let health: Health = { failures: 0 };
      history.forEach((check, at) => {
        const evaluation = evaluateHealth(health, check.passed, check.atMs, config);
        health = evaluation.health;
        const prefix = counted(history.slice(0, at + 1), config.graceMs);
        const isCounted = prefix.at(-1) === check;
        const consecutive = prefix.length - 1 - prefix.findLastIndex(({ passed }) => passed);
        const isTransition = check.passed && prefix.at(-2)?.passed !== true;
        expect(evaluation.shouldReport).toBe(isCounted && (!check.passed || isTransition));
        expect(evaluation.mustKill).toBe(isCounted && !check.passed && consecutive >= config.failuresMax);
        expect(health.failures).toBe(consecutive);
      });
    }),
  );
});
