// The Raft-only simulation: fixed and random seeds pass, runs are deterministic, and the fast register check agrees
// with the general linearizability search.
import { describe, expect, test } from "vitest";
import { below, between, chance, seededRandom } from "../../../src/kernel/random.ts";
import { SEED } from "../../../test/support/seeded.ts";
import { checkLinearizable, type Operation } from "../../checkers/linearizability/linearizability.ts";
import { type RegisterInput, registerModel } from "../../checkers/linearizability/models.ts";
import { findViolation } from "../../checkers/linearizability/register-zones.ts";
import { raftSwarm } from "./options.ts";
import { type RaftRunResult, RaftWorld } from "./world.ts";

/** Seeds with many kinds of fault: membership changes, slow disks, short segments and a disk rollback. */
const FIXED_SEEDS = ["2", "9", "24", "40", "75", "973"];
const RANDOM_RUNS = 5;
const TICKS = 1_500;

async function run(seed: string): Promise<RaftRunResult> {
  return new RaftWorld(raftSwarm(seed, TICKS)).run();
}

function explain(seed: string, { failure, tick }: RaftRunResult): string {
  const rerun = `npm run sim -- --world raft --seed ${seed} --ticks ${TICKS}`;
  if (failure === null) return rerun;
  return `${failure.checker}: ${failure.message} ${JSON.stringify(failure.details)}, tick ${tick}\n${rerun}`;
}

describe("the Raft simulation", () => {
  const seeds = Array.from({ length: RANDOM_RUNS }, (_, i) => String(1_000 * SEED + i));
  test.each([...FIXED_SEEDS, ...seeds])("seed %s passes", async (seed) => {
    const result = await run(seed);
    expect(result.failure, explain(seed, result)).toBeNull();
    expect(result.counts.committed).toBeGreaterThan(0);
  });

  test("two runs of a seed are identical", async () => {
    expect(await run("7")).toEqual(await run("7"));
  });
});

type Step = Operation<RegisterInput<number>, number | null>;

/**
 * Generates overlapping operations on one register. Reads return random values, so only some histories are
 * linearizable.
 */
function randomHistory(seed: number): readonly Step[] {
  const random = seededRandom(`history ${seed}`);
  let value = 0;
  return Array.from({ length: between(random, 2, 7) }, (_, i) => {
    const callAt = 3 * i;
    const returnAt = callAt + between(random, 1, 9);
    const isWrite = chance(random, 1 / 2);
    const input: Step["input"] = isWrite ? { kind: "write", value: ++value } : { kind: "read" };
    const read = below(random, value + 1);
    const output = isWrite || read === 0 ? null : read;
    const answer = chance(random, 1 / 8) ? null : { output, returnAt };
    return { client: `c${i}`, key: "k", input, callAt, response: answer };
  });
}

describe("the fast register check", () => {
  test("finds a violation exactly where the general search does", () => {
    let violations = 0;
    for (let seed = 0; seed < 3_000; seed++) {
      const history = randomHistory(seed);
      const { ok } = checkLinearizable(registerModel(), history);
      expect(findViolation(history) === null, JSON.stringify(history)).toBe(ok === true);
      if (ok === false) violations += 1;
    }
    expect(violations).toBeGreaterThan(100);
    expect(violations).toBeLessThan(2_900);
  });
});
