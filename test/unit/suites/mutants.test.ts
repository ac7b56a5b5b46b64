// `npm run test:mutants` must not count a busy machine or a broken test as a kill.

import { globSync } from "node:fs";
import { expect, test, vi } from "vitest";
import { judge } from "../../mutants/judge.ts";
import { ROOT } from "../../mutants/sandbox.ts";
import { isInPopulation, SKIPPED_TESTS, TESTS, targetFiles } from "../../mutants/targets.ts";
import type { RunTrial } from "../../mutants/trial.ts";

/** Each letter is one trial, which passes, fails or times out. */
function scripted(letters: string) {
  const results = [...letters];
  return vi.fn<RunTrial>(async () => {
    const result = results.shift();
    return {
      passed: [],
      covered: [],
      failure: result === "p" ? undefined : { position: 1, message: "", isTimeout: result === "t" },
    };
  });
}

const covering = (file: string, cpuMs: number) => ({
  file,
  cpuMs,
  setupMs: 0,
  position: 1,
  wallMs: 1,
  covered: [],
});

test.each([
  ["ff", "p", "killed"],
  ["tt", "p", "timeout"],
  ["ff", "fp", "killed"],
  ["tp", "p", "survived"],
  ["tt", "tt", "survived"],
  ["p", "", "survived"],
])("the trials '%s' with the mutant and '%s' without it mean %s", async (mutated, original, outcome) => {
  const runners = { mutated: scripted(mutated), original: scripted(original), restart: vi.fn() };
  expect(await judge(runners, [covering("a", 1)], 10)).toMatchObject({ outcome });
});

test("the fastest tests run first, and neither a missing nor a skipped test kills", async () => {
  const runners = { mutated: scripted("pp"), original: scripted(""), restart: vi.fn() };
  expect(await judge(runners, [], 10)).toEqual({ outcome: "uncovered" });
  expect(await judge(runners, [covering("c", 50), covering("b", 9), covering("a", 1)], 10)).toEqual({
    outcome: "over-budget",
  });
  expect(runners.mutated.mock.calls.map(([{ file }]) => file)).toEqual(["a", "b"]);
});

test("the population has every mutant of pure code, and the decisions of the APIs and the CLI", () => {
  const targets = targetFiles();
  const files = ["state/decide", "frameworks/jobs/core/runs", "api/api", "cli/program", "host/version"];
  const mutatorsOf = (file: string) =>
    ["EqualityOperator", "StringLiteral"].filter(
      (each) => targets.includes(file) && isInPopulation(file, each),
    );
  expect(files.map((name) => mutatorsOf(`src/${name}.ts`).length)).toEqual([2, 2, 1, 1, 0]);
});

test("no listed file has moved away", () => {
  const expand = (pattern: string) =>
    /\{(.*?)\}/
      .exec(pattern)?.[1]
      ?.split(",")
      .map((name) => pattern.replace(/\{.*?\}/, name)) ?? pattern;
  expect(
    [...SKIPPED_TESTS, ...TESTS]
      .flatMap(expand)
      .filter((pattern) => globSync(pattern, { cwd: ROOT }).length === 0),
  ).toEqual([]);
});
