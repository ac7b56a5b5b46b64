// Two of three members silently lose the tails of their logs. The third never discards an entry that it knows to be
// committed: it either repairs the others or stops for an operator.
import { expect, it } from "vitest";
import { below, chance, pick, seededRandom } from "../../../../src/kernel/random.ts";
import { CoreCluster, logOf, numberOf } from "../support/core-cluster.ts";
import { proposeAnywhere, runTicks, stabilize } from "../support/schedule.ts";

const SEEDS = 30;
const STEPS = 1500;

/** @returns the outcome */
function run(name: string): "repaired" | "stopped" {
  const random = seededRandom(name);
  const cluster = new CoreCluster(3, { seed: name });
  stabilize(cluster);
  for (let i = 0; i < 12; i++) {
    proposeAnywhere(cluster, `p${i}`);
    runTicks(cluster, below(random, 4));
  }
  runTicks(cluster, 60);
  const intactMember = pick(random, [1, 2, 3]);
  const committed = logOf(cluster.core(intactMember));
  for (const number of [1, 2, 3]) cluster.crash(number);
  cluster.network = [];
  for (const number of [1, 2, 3])
    if (number !== intactMember) cluster.loseTail(number, 2 + below(random, 10));
  let stopped = false;
  cluster.watch = ({ id }, { conflict }) => {
    if (conflict === null) return;
    stopped = true;
    cluster.crash(numberOf(id));
  };
  const restartStep = below(random, 400);
  for (let i = 0; i < STEPS; i++) {
    if (i === restartStep) cluster.restart(intactMember);
    const { id, up } = pick(random, [...cluster.members.values()]);
    if (up && chance(random, 0.5)) cluster.tick(numberOf(id));
    else cluster.deliverOne(({ to }) => to === id);
    if (i % 100 === 50) proposeAnywhere(cluster, `other ${i}`);
    const held = logOf(cluster.core(intactMember));
    if (i >= restartStep) expect(held.slice(0, committed.length), name).toEqual(committed);
  }
  if (stopped) return "stopped";
  runTicks(cluster, 100);
  for (const { core } of cluster.members.values())
    expect(logOf(core).slice(0, committed.length), `${name} ${core.self}`).toEqual(committed);
  return "repaired";
}

it("entries known to be committed survive, or the members stop", () => {
  const outcomes = Array.from({ length: SEEDS }, (_, seed) => run(`lost ends ${seed}`));
  expect(outcomes.filter((outcome) => outcome === "repaired").length).toBeGreaterThan(SEEDS / 10);
  expect(outcomes.filter((outcome) => outcome === "stopped").length).toBeGreaterThan(SEEDS / 10);
});
