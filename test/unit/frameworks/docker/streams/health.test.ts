// Docker's rules for health checks.
import { expect, test } from "vitest";
import {
  checkOf,
  delayBeforeCheck,
  formatGoDuration,
  withResult,
} from "../../../../../src/frameworks/docker/health/rules.ts";
import type { Health } from "../../../../../src/frameworks/docker/model.ts";
import { assertDefined } from "../../../../../src/kernel/assert.ts";

const SECOND = 1_000_000_000;
const STARTING: Health = { status: "starting", failingStreak: 0, log: [] };
const check = assertDefined(
  checkOf({ Healthcheck: { Test: ["CMD", "ok"], StartPeriod: 10 * SECOND, Retries: 2, Interval: 0 } }),
  "the check",
);

/** @param results exit codes by the second in which the check started */
function after(results: Readonly<Record<number, number>>): Health {
  return Object.entries(results).reduce(
    (health, [second, exitCode]) =>
      withResult(
        check,
        health,
        { start: Number(second) * 1_000, end: 0, exitCode, output: "" },
        Number(second) * 1_000,
      ),
    STARTING,
  );
}

test("runs CMD-SHELL in the image's shell, and nothing for NONE", () => {
  expect(checkOf({ Healthcheck: { Test: ["CMD-SHELL", "a b"] } })?.argv).toEqual(["/bin/sh", "-c", "a b"]);
  expect(checkOf({ Healthcheck: { Test: ["CMD-SHELL", "a"] }, Shell: ["bash", "-c"] })?.argv).toEqual([
    "bash",
    "-c",
    "a",
  ]);
  expect(checkOf({ Healthcheck: { Test: ["NONE"] } })).toBeUndefined();
});

test("the start period excuses failures until the first success", () => {
  expect(after({ 1: 1, 2: 1, 9: 1, 10: 1 })).toMatchObject({ status: "starting", failingStreak: 1 });
  expect(after({ 9: 1, 10: 1, 11: 1 })).toMatchObject({ status: "unhealthy", failingStreak: 2 });
  expect(after({ 1: 0, 2: 1 })).toMatchObject({ status: "healthy", failingStreak: 1 });
  expect(after({ 1: 0, 2: 1, 3: 1 }).status).toBe("unhealthy");
});

test("one success makes a container healthy, and the last five results are retained", () => {
  const health = after({ 11: 1, 12: 2, 13: 3, 14: 4, 15: 5, 16: 0 });
  expect(health).toMatchObject({ status: "healthy", failingStreak: 0 });
  expect(health.log.map(({ exitCode }) => exitCode)).toEqual([2, 3, 4, 5, 0]);
});

test("the start interval applies only while the container is starting", () => {
  expect(delayBeforeCheck(check, STARTING, 9_999)).toBe(5_000);
  expect(delayBeforeCheck(check, STARTING, 10_000)).toBe(30_000);
  expect(delayBeforeCheck(check, after({ 1: 0 }), 2_000)).toBe(30_000);
});

test("formats timeouts as Go does", () => {
  expect([200, 1_500, 90_000, 3_600_000].map(formatGoDuration)).toEqual(["200ms", "1.5s", "1m30s", "1h0m0s"]);
});
