// Compares the health state machine with a reference model that evaluates the whole history each time.

import { expect, test } from "vitest";
import { evaluateHealth, type Health } from "../../../../src/agents/checks/health.ts";
import { fc } from "../../../support/seeded.ts";

interface Check {
  readonly isWell: boolean;
  readonly atMs: number;
}

const configs = fc.record({
  graceMs: fc.nat(50),
  failuresMax: fc.integer({ min: 0, max: 4 }),
});
const checks = fc
  .array(fc.record({ isWell: fc.boolean(), afterMs: fc.nat(20) }), { maxLength: 20 })
  .map((steps) => {
    let atMs = 0;
    return steps.map(({ isWell, afterMs }): Check => {
      atMs += afterMs;
      return { isWell, atMs };
    });
  });

/** Drops the failures in the grace period that precede the first success. */
function counted(history: readonly Check[], graceMs: number): readonly Check[] {
  const firstSuccess = history.findIndex(({ isWell }) => isWell);
  return history.filter(({ isWell, atMs }, at) => {
    const wasHealthy = firstSuccess >= 0 && firstSuccess < at;
    return isWell || wasHealthy || graceMs === 0 || atMs > graceMs;
  });
}

test("reports each counted failure and each recovery, and kills the task after too many consecutive failures", () => {
  fc.assert(
    fc.property(configs, checks, (given, history) => {
      let health: Health = { failures: 0 };
      history.forEach((check, at) => {
        const evaluation = evaluateHealth(health, check.isWell, check.atMs, given);
        health = evaluation.health;
        const prefix = counted(history.slice(0, at + 1), given.graceMs);
        const isCounted = prefix.at(-1) === check;
        const consecutive = prefix.length - 1 - prefix.findLastIndex(({ isWell }) => isWell);
        const isTransition = check.isWell && prefix.at(-2)?.isWell !== true;
        expect(evaluation.shouldReport).toBe(isCounted && (!check.isWell || isTransition));
        expect(evaluation.mustKill).toBe(isCounted && !check.isWell && consecutive >= given.failuresMax);
        expect(health.failures).toBe(consecutive);
      });
    }),
  );
});
