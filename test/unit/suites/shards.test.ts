import { expect, test } from "vitest";
import { SHARING_FILES } from "../../shared/files.ts";
import { FULL_ONLY, FULL_ONLY_ON_REAL_BACKEND } from "../../suites/full-only.ts";
import { filesByShard, filesOf, fullOnlyFiles, testFiles } from "../../suites/shards.ts";
import { summarize } from "../../suites/summary.ts";

const sharded = [...filesByShard().values()].flat().sort();

test("every test file runs in exactly one shard, and those of test/common also on real processes", () => {
  const real = testFiles(["test/common/**"]).map((path) => `${path}#real`);
  expect([...sharded, ...SHARING_FILES].sort()).toEqual(
    [...testFiles(["{test,simulations}/**"]), ...real].sort(),
  );
});

test("CI runs every file once, apart from those that are listed for the full suite", () => {
  expect([...filesOf("quick"), ...filesOf("main"), ...fullOnlyFiles()].sort()).toEqual(sharded);
});

test("no listed file has moved away", () => {
  const expand = (pattern: string): string | string[] =>
    /\{(.*?)\}/
      .exec(pattern)?.[1]
      ?.split(",")
      .flatMap((name) => expand(pattern.replace(/\{.*?\}/, name))) ?? pattern;
  expect(
    [...FULL_ONLY, ...FULL_ONLY_ON_REAL_BACKEND]
      .flatMap(expand)
      .filter((each) => testFiles([each]).length === 0),
  ).toEqual([]);
});

test("a full run needs a pass of every file", () => {
  const shards = new Map(Object.entries({ one: ["a", "b"], two: ["c"] }));
  const summary = (results: Record<string, boolean>) =>
    summarize(
      shards,
      new Map(
        Object.entries(results).map(([path, passed]) => [path, { path, passed, seconds: 1, tests: 2 }]),
      ),
    );
  expect(summary({ a: true, c: true })).toMatch(/Not yet passed on these sources: one\n$/);
  expect(summary({ a: true, b: true, c: false })).toMatch(
    /failed: c\nNot yet passed on these sources: two\n$/,
  );
  expect(summary({ a: true, b: true, c: true })).toMatch(
    /2 of 2 files passed, with 4 tests.*All shards have passed/s,
  );
});
