// The accuracy that `tepui whatif` promises, on the log of test/system/scheduling/whatif-fidelity.test.ts.
import { expect } from "vitest";
import type { WhatifReport } from "../../src/whatif/report/report.ts";

export function expectFaithful({ accuracy, recorded, baseline }: WhatifReport): void {
  const actual = (name: string) => recorded.workloads.find((each) => each.name === name);
  expect(actual("/lab/unlimited")?.meanWaitMs, "the wait behind the hold").toBeGreaterThan(15_000);
  expect(actual("/lab/short")?.meanWaitMs, "the wait of backfill").toBeLessThan(10_000);
  expect(actual("/lab/filler")?.preempted).toBeGreaterThan(0);
  expect(accuracy.runs).toBe(24);

  expect(accuracy.onTime / accuracy.runs).toBeGreaterThanOrEqual(0.95);
  const ratio = Number(accuracy.baselineMeanWaitMs) / Number(accuracy.recordedMeanWaitMs);
  expect(Math.abs(ratio - 1)).toBeLessThan(0.05);
  expect(baseline.workloads.map(({ name }) => name)).toEqual(recorded.workloads.map(({ name }) => name));
}
