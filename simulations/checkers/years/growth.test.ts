// The growth checker tells a leak from a history that is bounded.
import { expect, test } from "vitest";
import { Growth } from "./growth.ts";

function check(path: string, sizeIn: (month: number) => number): void {
  const growth = new Growth();
  for (let month = 0; month < 36; month++) growth.record(month / 12, new Map([[path, sizeIn(month)]]));
  growth.check();
}

test("fails for a part that grows", () => {
  expect(() => check("master.tokens", (month) => 50 + month)).toThrow("has grown");
});

test("accepts a history of one year, a peak and a documented record", () => {
  check("master.ledger", (month) => Math.min(month, 12));
  check("jobs.runs", (month) => (month === 34 ? 1_000 : 10));
  check("master.goneAgents.at", (month) => month);
});
