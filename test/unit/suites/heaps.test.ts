// The verdict of `npm run endure` on the heaps.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { SMALL_BOUNDS, withConstants } from "../../endurance/heaps/bounds.ts";
import { growthOf, type Sample } from "../../endurance/heaps/growth.ts";
import { complaintsAbout } from "../../endurance/heaps/report.ts";

function samplesOf(megabytes: readonly number[], kind = "heap", pid = 7): readonly Sample[] {
  const empty = { heap: 0, external: 0, allocated: 0, rss: 0 };
  return megabytes.map((size) => new Map([[`host-1 agent (${pid})`, { ...empty, [kind]: size * 1e6 }]]));
}

function verdict(samples: readonly Sample[]): readonly string[] {
  return complaintsAbout(growthOf(samples, 100)).filter((line) => line.includes("agent"));
}

test.each(["heap", "external"])("steady growth of the %s memory is a leak", (kind) => {
  expect(verdict(samplesOf([10, 10.2, 10.4, 15, 10.8, 11], kind))).toEqual([
    "host-1 agent (7) leaks 2000 bytes per task",
  ]);
});

test.each([
  ["a history that becomes full", [10, 11, 12, 12, 12, 12]],
  ["a module that loads late", [10, 10, 10, 10, 12, 12]],
  ["a request in flight", [10, 11, 10, 12, 10, 13]],
])("%s is no leak", (_name, megabytes) => {
  expect(verdict(samplesOf(megabytes))).toEqual([]);
});

test("a daemon that restarts fails the run", () => {
  const samples = [...samplesOf([10, 10, 10]), ...samplesOf([10, 10, 10], "heap", 8)];
  expect(verdict(samples)).toEqual(["agent: only 0 of 1 ran throughout the measurement"]);
});

test("the bounds that the run shrinks exist", () => {
  for (const [file, constants] of Object.entries(SMALL_BOUNDS)) {
    const source = readFileSync(new URL(`../../../src/${file}`, import.meta.url), "utf8");
    expect(withConstants(source, constants)).not.toBe(source);
  }
  expect(() => withConstants("", { TASKS_MAX: 1 })).toThrow("TASKS_MAX has moved");
});
