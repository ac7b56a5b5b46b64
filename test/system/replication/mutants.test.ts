// The simulation detects a sample of the mutants, starting from their known seeds. `npm run sim:mutants` runs all of them.
// Guards: nothing beyond simulations/soak/seeds.test.ts.
import { expect, test } from "vitest";
import { MUTANTS } from "../../../simulations/mutants/catalogue.ts";
import { runMutant } from "../../../simulations/mutants/run-mutant.ts";

/** One each for durability, membership, reads, rollback, replication and storage. */
const SAMPLE = ["3a", "4a", "6a", "8b", "9a", "17a"];
const BUDGET_S = 30;

test.each(MUTANTS.filter(({ id }) => SAMPLE.includes(id)))("mutant $id is detected", async (mutant) => {
  const outcome = await runMutant(mutant, BUDGET_S);
  expect(outcome.kind).toBe("found");
});
