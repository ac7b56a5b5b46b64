import { expect, test } from "vitest";
import { balance, chooseSlice, mayStart, SLICES, shuffled } from "../../suites/slices.ts";

test("slices have every file once, and equal work", () => {
  expect(balance(["1", "2", "3", "4", "5", "15"], Number, 2)).toEqual([["15"], ["1", "2", "3", "4", "5"]]);
  expect(balance(["7", "6", "5", "4", "3", "2"], Number, 3)).toEqual([
    ["2", "7"],
    ["3", "6"],
    ["4", "5"],
  ]);
});

test("commits select every slice, and TEPUI_SLICE overrides them", () => {
  const commits = Array.from({ length: 40 }, (_, at) => at.toString(16).padStart(8, "0").padEnd(40, "f"));
  const chosen = new Set(commits.map((commit) => chooseSlice(commit)));
  expect([...chosen]).toEqual(Array.from({ length: SLICES }, (_, at) => at + 1));
  expect([chooseSlice("00000000", " 3"), chooseSlice("00000000", "")]).toEqual([3, 1]);
  for (const wrong of ["0", `${SLICES + 1}`, "1.5", "first"])
    expect(() => chooseSlice("00000000", wrong)).toThrow("TEPUI_SLICE must be a number from 1");
});

test("a commit repeats its order, and every file comes first for some commit", () => {
  const order = (commit: number) => shuffled(["a", "b", "c", "d"], String, `${commit}`);
  expect(order(1)).toEqual(order(1));
  expect(new Set(Array.from({ length: 40 }, (_, commit) => order(commit)[0])).size).toBe(4);
});

test("no file starts after minute 60, and a long one must start earlier", () => {
  const starts = (minute: number, minutes: number) => mayStart(minute * 60, minutes * 60);
  expect([starts(59, 10), starts(60.1, 0)]).toEqual([true, false]);
  expect([starts(53, 21), starts(54, 21)]).toEqual([true, false]);
  expect(mayStart(undefined, 10_000)).toBe(true);
});
