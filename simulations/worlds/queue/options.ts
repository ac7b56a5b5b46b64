// Derives a queue run from its seed: the agents, three teams with their quotas, and how often faults occur.
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { RoleSpec } from "../../../src/testkit/types.ts";

export const QUEUE_TICKS = 18_000;
export const TEAMS = ["vision", "speech", "search"] as const;
export const SERVICES_ROLE = "web";
/** Submits the work that never ends or can never start. */
export const CARELESS_ROLE = "careless";

export interface QueueOptions {
  readonly seed: string;
  /** The length of the phase with faults and large jobs. */
  readonly ticks: number;
  readonly agentCpus: readonly number[];
  readonly preemption: boolean;
  readonly latencyMs: number;
  readonly roles: Readonly<Record<string, RoleSpec>>;
  /** The share of the jobs that have a time limit. */
  readonly limitedShare: number;
  readonly faultEveryMs: number;
}

export function queueSwarm(seed: string, ticks: number): QueueOptions {
  const random = seededRandom(`queue ${seed}`);
  const agentCpus = Array.from({ length: between(random, 2, 4) }, () => pick(random, [4, 4, 6]));
  const total = agentCpus.reduce((sum, cpus) => sum + cpus, 0);
  const roleOf = (): RoleSpec => ({
    weight: pick(random, [1, 1, 2]),
    ...(chance(random, 1 / 5) && { guarantees: { cpus: 2 } }),
    ...(chance(random, 1 / 3) && { limits: { cpus: between(random, total / 2, total - 1) } }),
  });
  return {
    seed,
    ticks,
    agentCpus,
    preemption: chance(random, 2 / 3),
    latencyMs: pick(random, [1, 10, 150]),
    roles: Object.fromEntries(TEAMS.map((team) => [team, roleOf()])),
    limitedShare: pick(random, [0, 0.5, 1]),
    faultEveryMs: pick(random, [20_000, 60_000, 1_000_000]),
  };
}
