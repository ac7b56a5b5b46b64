// The parameters that the worlds with built-in frameworks share. The cluster and its faults are those of the cluster
// world. The frameworks run in two services processes, which crash frequently.
import { pick, seededRandom } from "../../src/kernel/random.ts";
import { type SimOptions, swarmOptions } from "./cluster/options.ts";

/**
 * Ticks within which a healed cluster must reach the desired state. Instances that return late are found only by the
 * next reconciliation.
 */
const CONVERGENCE_TICKS_MAX = 120_000;

export function frameworkSwarm(seed: string, ticks: number): SimOptions {
  const options = swarmOptions(seed, ticks);
  const random = seededRandom(`services ${seed}`);
  // Excluded because this fault can end after the cluster has been healed.
  const { "agent-misconfigured": _, ...faultEveryMs } = options.faultEveryMs;
  const outages = [
    { low: 50, high: 2_000 },
    { low: 1_000, high: 10_000 },
  ];
  return {
    ...options,
    convergenceTicks: CONVERGENCE_TICKS_MAX,
    frameworks: 2,
    faultsDuringBootstrap: false,
    faultEveryMs: {
      ...faultEveryMs,
      "master-killed": pick(random, [5_000, 20_000]),
      "framework-crashes": pick(random, [3_000, 10_000]),
    },
    downMs: pick(random, outages),
    cutMs: pick(random, outages),
    workload: { ...options.workload, operations: 0, groups: 0 },
    operationsEveryMs: null,
    weightsEveryMs: null,
    drainEveryMs: null,
    archive: null,
  };
}
