// Checks that every mutant applies and every bug is covered. `npm run sim:mutants` runs the mutants.
import { describe, expect, test } from "vitest";
import { BUGS } from "./bugs.ts";
import { IMPOSSIBLE, MUTANTS } from "./catalogue.ts";
import { checkApplies } from "./check-applies.ts";
import { applyEdits, bugOf } from "./mutant.ts";

describe("mutants", () => {
  test("cover every bug", () => {
    const covered = new Set([...MUTANTS.map(bugOf), ...IMPOSSIBLE.map(({ bug }) => bug)]);
    expect([...covered].sort((a, b) => a - b)).toEqual(Object.keys(BUGS).map(Number));
  });

  test("have unique ids", () => {
    expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
  });

  test.each(MUTANTS)("$id applies: $why", (mutant) => {
    checkApplies(mutant);
  });

  test("do not apply if their text is missing or ambiguous", () => {
    const edit = { file: "a.ts", old: "one", new: "two" };
    expect(() => applyEdits("a.ts", "three", [edit])).toThrow("0 times");
    expect(() => applyEdits("a.ts", "one one", [edit])).toThrow("2 times");
    expect(applyEdits("a.ts", "one", [edit])).toBe("two");
    expect(applyEdits("b.ts", "one", [edit])).toBe("one");
  });
});
