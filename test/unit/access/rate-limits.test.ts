import { expect, test } from "vitest";
import { parseRateLimits, RateLimiter } from "../../../src/access/rate-limits.ts";

function limitsOf(json: unknown) {
  const parsed = parseRateLimits(json);
  if (!parsed.ok) throw new Error(parsed.error);
  return parsed.value;
}

test("delays calls above the rate and rejects those above the capacity", () => {
  const limits = limitsOf({ limits: [{ principal: "ci", qps: 10, capacity: 2 }, { principal: "ops" }] });
  const limiter = new RateLimiter(() => limits);
  expect([0, 0, 0, 0].map((nowMs) => limiter.delayMs("ci", nowMs))).toEqual([0, 100, 200, null]);
  expect(limiter.delayMs("ci", 250)).toBe(50);
  expect(limiter.delayMs("ci", 10_000)).toBe(0);
  expect([0, 0, 0].map((nowMs) => limiter.delayMs("ops", nowMs))).toEqual([0, 0, 0]);
});

test("unlisted principals share the default limit, and are unlimited without one", () => {
  const limits = limitsOf({ limits: [], aggregate_default_qps: 1 });
  const limiter = new RateLimiter(() => limits);
  expect([limiter.delayMs("a", 0), limiter.delayMs("b", 0), limiter.delayMs(null, 0)]).toEqual([
    0, 1_000, 2_000,
  ]);
  const unlimited = limitsOf({});
  expect(new RateLimiter(() => unlimited).delayMs("a", 0)).toBe(0);
});

test.each([
  [[], "an object"],
  [null, "an object"],
  [{ limits: [null] }, "principal"],
  [{ limits: [{ principal: "" }] }, "principal"],
  [{ aggregate_default_qps: 1, aggregate_default_capacity: -1 }, "whole number"],
  [{ limits: {} }, "a list"],
  [{ limits: [{ qps: 1 }] }, "principal"],
  [{ limits: [{ principal: "a", qps: 0 }] }, "'a': \"qps\""],
  [{ limits: [{ principal: "a", qps: "3" }] }, "qps"],
  [{ limits: [{ principal: "a", capacity: 3 }] }, "requires"],
  [{ limits: [{ principal: "a" }, { principal: "a" }] }, "twice"],
  [{ aggregate_default_qps: 1, aggregate_default_capacity: 0.5 }, "whole number"],
])("reports the error in %j", (json, expectedText) => {
  const parsed = parseRateLimits(json);
  expect(parsed.ok ? "" : parsed.error.replace("a JSON object", "an object")).toContain(expectedText);
});

test("each listed principal has its own queue, and a capacity of 0 queues nothing", () => {
  const limits = limitsOf({
    limits: ["a", "b"].map((principal) => ({ principal, qps: 1, capacity: 0 })),
    aggregate_default_qps: 1,
  });
  const limiter = new RateLimiter(() => limits);
  expect(["a", "b", "c", "a"].map((principal) => limiter.delayMs(principal, 0))).toEqual([0, 0, 0, null]);
  expect(new RateLimiter(() => null).delayMs("a", 0)).toBe(0);
});
