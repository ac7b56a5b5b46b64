// Checks that no part of the state is larger in the third year than in the second.
import { maxOf, minOf } from "../../../src/kernel/lists.ts";
import { type Check, createCheck } from "../check.ts";
import type { Sizes } from "./sizes.ts";

const check: Check = createCheck("no-growth");

/** The records that docs/reference/retention.md lists as kept until a count is reached. */
const DOCUMENTED: readonly string[] = [
  "master.confined",
  "master.deletedNamespaces",
  "master.digests",
  // Tasks can share these objects, so the size depends on which tasks are the last 1,000. Their number is still checked.
  "master.frameworks.completedTasks.resources",
  "master.goneAgents",
  "master.preemption.statements.unusedGrants",
  "master.weights",
];
/** Ids and counters gain digits. */
const TOLERANCE = 1.05;

export class Growth {
  readonly #secondYear: Sizes[] = [];
  readonly #lastQuarter: Sizes[] = [];

  /** @param years the age of the cluster */
  record(years: number, sizes: Sizes): void {
    if (years >= 1 && years < 2) this.#secondYear.push(sizes);
    else if (years >= 2.75) this.#lastQuarter.push(sizes);
  }

  /** Sizes vary with the work. A part has grown if it stays above the second year's peak for the last quarter. */
  check(): void {
    const paths = [...(this.#lastQuarter[0]?.keys() ?? [])];
    const grown = paths.flatMap((path) => {
      const sizeIn = (sizes: Sizes): number => sizes.get(path) ?? 0;
      const [before, after] = [maxOf(this.#secondYear.map(sizeIn)), minOf(this.#lastQuarter.map(sizeIn))];
      const isDocumented = DOCUMENTED.some((each) => `${path}.`.startsWith(`${each}.`));
      return after > before * TOLERANCE && !isDocumented ? [[path, `from ${before} to ${after}`]] : [];
    });
    check(grown.length === 0, "the state has grown in the third year", () => Object.fromEntries(grown));
  }
}
