import { expect, test } from "vitest";
import { parseRateLimits, RateLimiter } from "../../../src/access/rate-limits.ts";

function limitsOf(json: unknown) {
  const read = parseRateLimits(json);
  if (!read.ok) throw new Error(read.error);
  return read.value;
}

test("delays calls above the rate and rejects those above the capacity", () => {
  const limits = limitsOf({ limits: [{ principal: "ci", qps: 10, capacity: 2 }, { principal: "ops" }] });
  const pacer = new RateLimiter(() => limits);
  expect([0, 0, 0, 0].map((nowMs) => pacer.delayMs("ci", nowMs))).toEqual([0, 100, 200, null]);
  expect(pacer.delayMs("ci", 250)).toBe(50);
  expect(pacer.delayMs("ci", 10_000)).toBe(0);
  expect([0, 0, 0].map((nowMs) => pacer.delayMs("ops", nowMs))).toEqual([0, 0, 0]);
});

test("unlisted principals share the default limit, and are unlimited without one", () => {
  const limits = limitsOf({ limits: [], aggregate_default_qps: 1 });
  const pacer = new RateLimiter(() => limits);
  expect([pacer.delayMs("a", 0), pacer.delayMs("b", 0), pacer.delayMs(null, 0)]).toEqual([0, 1_000, 2_000]);
  const open = limitsOf({});
  expect(new RateLimiter(() => open).delayMs("a", 0)).toBe(0);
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
  const read = parseRateLimits(json);
  expect(read.ok ? "" : read.error.replace("a JSON object", "an object")).toContain(expectedText);
});

test("each listed principal has its own queue, and a capacity of 0 queues nothing", () => {
  const limits = limitsOf({
    limits: ["a", "b"].map((principal) => ({ principal, qps: 1, capacity: 0 })),
    aggregate_default_qps: 1,
  });
  const pacer = new RateLimiter(() => limits);
  expect(["a", "b", "c", "a"].map((principal) => pacer.delayMs(principal, 0))).toEqual([0, 0, 0, null]);
  expect(new RateLimiter(() => null).delayMs("a", 0)).toBe(0);
});
