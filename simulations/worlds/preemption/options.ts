// Derives a preemption run from its seed: the cluster world's faults, and roles that together want more than the cluster.
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { TaskGroupSpec } from "../../actors/team.ts";
import type { SimOptions } from "../cluster/options.ts";
import { servicesSwarm } from "../services/options.ts";

export const PREEMPTION_TICKS = 4_000;
/** The role of the services framework's apps. */
export const SERVICES_ROLE = "web";
/** Has no guarantee, and wants the whole cluster. */
export const BATCH_ROLE = "batch";

interface RoleOptions {
  readonly name: string;
  readonly guaranteedCpus: number;
  readonly weight: number;
  /** The framework never sends REQUEST. */
  readonly isSilent: boolean;
  /** Empty for the role of the services framework. */
  readonly groups: readonly TaskGroupSpec[];
}

export interface PreemptionOptions extends SimOptions {
  readonly roles: readonly RoleOptions[];
  /** Mean interval between changes of a group's size. */
  readonly scaleEveryMs: number;
}

export function preemptionSwarm(seed: string, ticks: number): PreemptionOptions {
  const options = servicesSwarm(seed, ticks);
  const random = seededRandom(`preemption ${seed}`);
  const [agents, agentCpus] = [between(random, 2, 5), between(random, 3, 6)];
  // With all faults at their usual rates, the cluster is rarely up for long enough to fill.
  const slowdown = pick(random, [2, 8, 32]);
  const faults = Object.entries(options.faultEveryMs).map(([kind, everyMs]) => [kind, everyMs * slowdown]);
  const names = [SERVICES_ROLE, "ads", "search", BATCH_ROLE];
  const guaranteeMax = Math.floor((agents * agentCpus) / 3);
  return {
    ...options,
    agents,
    agentCpus,
    frameworks: 1,
    faultEveryMs: { ...Object.fromEntries(faults), "leader-transferred": pick(random, [4_000, 15_000]) },
    policy: { ...options.policy, preemption: true, preemptionNoticeMs: pick(random, [0, 1_000, 3_000]) },
    // Raft timers would dominate the CPU time.
    raft: { ...options.raft, tickMs: 50, heartbeatMs: 100 },
    scaleEveryMs: pick(random, [300, 1_000]),
    roles: names.map((name) => ({
      name,
      guaranteedCpus:
        name === BATCH_ROLE
          ? 0
          : pick(random, [0, between(random, 1, guaranteeMax), guaranteeMax, guaranteeMax]),
      weight: pick(random, [1, 1, 2, 5]),
      isSilent: name === "ads" && chance(random, 1 / 4),
      groups: name === SERVICES_ROLE ? [] : [1, 2].map((n) => drawGroup(random, `${name}-${n}`)),
    })),
  };
}

function drawGroup(random: Random, name: string): TaskGroupSpec {
  return {
    name,
    cpus: pick(random, [1, 1, 2, 3]),
    priority: pick(random, [0, 0, 1, 2]),
    minHealthy: pick(random, [0, 0, 0, 1, 2]),
    termMs: pick(random, [0, 500, -1]),
  };
}
