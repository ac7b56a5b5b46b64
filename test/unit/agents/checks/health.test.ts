// Compares the health state machine with a reference model that evaluates the whole history each time.

import { expect, test } from "vitest";
import { type Health, judge } from "../../../../src/agents/checks/health.ts";
import { fc } from "../../../support/seeded.ts";

interface Check {
  readonly isWell: boolean;
  readonly atMs: number;
}

const terms = fc.record({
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
  const firstWell = history.findIndex(({ isWell }) => isWell);
  return history.filter(({ isWell, atMs }, at) => {
    const wasWell = firstWell >= 0 && firstWell < at;
    return isWell || wasWell || graceMs === 0 || atMs > graceMs;
  });
}

test("reports each counted failure and each recovery, and kills the task after too many consecutive failures", () => {
  fc.assert(
    fc.property(terms, checks, (given, history) => {
      let health: Health = { failures: 0 };
      history.forEach((check, at) => {
        const judgement = judge(health, check.isWell, check.atMs, given);
        health = judgement.health;
        const sofar = counted(history.slice(0, at + 1), given.graceMs);
        const isCounted = sofar.at(-1) === check;
        const inRow = sofar.length - 1 - sofar.findLastIndex(({ isWell }) => isWell);
        const isTurn = check.isWell && sofar.at(-2)?.isWell !== true;
        expect(judgement.isNews).toBe(isCounted && (!check.isWell || isTurn));
        expect(judgement.mustEnd).toBe(isCounted && !check.isWell && inRow >= given.failuresMax);
        expect(health.failures).toBe(inRow);
      });
    }),
  );
});
