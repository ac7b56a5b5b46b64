// Checks that every mutant applies and every bug is covered, and runs a few mutants with known seeds. `npm run
// sim:mutants` runs all of them.
import { describe, expect, test } from "vitest";
import { checkApplies } from "./applies.ts";
import { BUGS } from "./bugs.ts";
import { IMPOSSIBLE, MUTANTS } from "./catalogue.ts";
import { hunt } from "./hunting.ts";
import { bugOf, edited } from "./mutant.ts";

/** One each for durability, membership, reads, rollback, replication and storage. */
const HUNTED = ["3a", "4a", "6a", "8b", "9a", "17a"];
const BUDGET_S = 30;

describe("mutants", () => {
  test("cover every bug", () => {
    const spoken = new Set([...MUTANTS.map(bugOf), ...IMPOSSIBLE.map(({ bug }) => bug)]);
    expect([...spoken].sort((a, b) => a - b)).toEqual(Object.keys(BUGS).map(Number));
  });

  test("have unique ids", () => {
    expect(new Set(MUTANTS.map(({ id }) => id)).size).toBe(MUTANTS.length);
  });

  test.each(MUTANTS)("$id applies: $why", (mutant) => {
    checkApplies(mutant);
  });

  test("do not apply if their text is missing or ambiguous", () => {
    const edit = { file: "a.ts", old: "one", new: "two" };
    expect(() => edited("a.ts", "three", [edit])).toThrow("0 times");
    expect(() => edited("a.ts", "one one", [edit])).toThrow("2 times");
    expect(edited("a.ts", "one", [edit])).toBe("two");
    expect(edited("b.ts", "one", [edit])).toBe("one");
  });

  test.each(MUTANTS.filter(({ id }) => HUNTED.includes(id)))("$id is detected", async (mutant) => {
    const outcome = await hunt(mutant, BUDGET_S);
    expect(outcome.kind).toBe("found");
  });
});
