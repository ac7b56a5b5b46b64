// `npm run sim -- --world ceph --seed 0 --runs 420` puts each fault at each step.
import { expect, test } from "vitest";
import { CEPH_MUTANTS } from "../../mutants/catalogue/ceph.ts";
import { CEPH_TICKS, cephSwarm } from "./options.ts";
import { CephWorld } from "./world.ts";

const run = (seed: number) => new CephWorld(cephSwarm(`${seed}`, CEPH_TICKS)).run();

/** Together they find every mutant. */
const SEEDS = [...new Set(CEPH_MUTANTS.map(({ seed }) => seed))];
/** Only its mutant fences a holder. */
const SEED_WITHOUT_FENCE = 49;

test.each(SEEDS)("a Ceph volume has one writer and keeps its writes: seed %i", async (seed) => {
  const { failure, counts } = await run(seed);
  expect(failure).toBeNull();
  expect(counts.written).toBeGreaterThan(0);
  if (seed !== SEED_WITHOUT_FENCE) expect(counts.fenced).toBeGreaterThan(0);
});
