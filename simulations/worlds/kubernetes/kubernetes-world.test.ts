// Runs the Kubernetes world with fixed seeds. `npm run sim:mutants` shows that its checkers detect bugs.
import { expect, test } from "vitest";
import { kubernetesSwarm } from "./options.ts";
import { KubernetesWorld } from "./world.ts";

const TICKS = 2_000;

test.each(["10", "101"])("seed %s runs pods across leader changes and passes", async (seed) => {
  const { failure, counts } = await new KubernetesWorld(kubernetesSwarm(seed, TICKS)).run();
  expect(failure, `npm run sim -- --world kubernetes --seed ${seed} --ticks ${TICKS}`).toBeNull();
  expect(counts.launched).toBeGreaterThan(0);
  expect(counts.etcdWrites).toBeGreaterThan(0);
  expect(counts.etcdEvents).toBeGreaterThan(0);
  expect(counts.terms).toBeGreaterThan(1);
});
