// Derives a mixed run from its seed: the Kubernetes world's cluster and faults, with a restore and the frameworks' clocks.
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import { createAgentFakes } from "../../../src/testkit/machines/agent-fakes.ts";
import type { AgentMachineOptions } from "../../../src/testkit/machines/agent-machine.ts";
import type { ContainerObserver } from "../../../src/testkit/virtual/sim-runtime.ts";
import type { FaultKind, SimOptions } from "../cluster/options.ts";
import { agentOptions, type KubernetesOptions, kubernetesSwarm } from "../kubernetes/options.ts";

export const MIXED_TICKS = 2_000;

export const ACTIONS = [
  "batch-scales",
  "kubectl",
  "container-crashes",
  "services-paused",
  "services-clock-stepped",
] as const;
export type Action = (typeof ACTIONS)[number];

export interface MixedOptions extends KubernetesOptions {
  /** The ticks of the fault phase at which the backup is taken, and restored. Null: there is no restore. */
  readonly restore: { readonly backupAt: number; readonly at: number } | null;
  /** How far the clocks of the restored masters are from those of the old ones. */
  readonly restoredClockMs: number;
  readonly hasEtcdClients: boolean;
  readonly mixedEveryMs: Readonly<Partial<Record<Action, number>>>;
}

/** The cluster world covers the repair of masters, which a restore would interrupt. */
const OMITTED: readonly string[] = [
  "master-sector-corrupted",
  "master-wiped",
  "master-disk-rolled-back",
  "member-replaced",
] satisfies FaultKind[];

export function mixedSwarm(seed: string, ticks: number): MixedOptions {
  const options = kubernetesSwarm(seed, ticks);
  const random = seededRandom(`mixed ${seed}`);
  const faults = Object.entries(options.faultEveryMs).filter(([kind]) => !OMITTED.includes(kind));
  const sometimes = (action: Action, everyMs: number) => (chance(random, 1 / 2) ? { [action]: everyMs } : {});
  const at = between(random, ticks >> 1, ticks);
  return {
    ...options,
    // Replication would take most of the CPU time, and a restart looks like a failover to the frameworks.
    masters: pick(random, [1, 1, 1, 1, 3]),
    agents: between(random, 2, 3),
    // Volumes and layers may tie all objects to one agent.
    agentCpus: 24,
    faultEveryMs: {
      ...Object.fromEntries(faults),
      "master-killed": pick(random, [15_000, 60_000]),
      "framework-crashes": pick(random, [12_000, 40_000]),
    },
    raft: { ...options.raft, tickMs: 250, heartbeatMs: 250 },
    // Long enough for the agents to return after a restore.
    settings: { ...options.settings, agentReconnectMs: pick(random, [15_000, 75_000]) },
    drainEveryMs: null,
    spec: { ...options.spec, replicas: 1 },
    podCpus: [0.25, 0.5],
    hasEtcdClients: chance(random, 1 / 3),
    restore: chance(random, 2 / 3) ? { backupAt: between(random, 0, at), at } : null,
    restoredClockMs: pick(seededRandom(`restored clocks ${seed}`), [0, 0, -3_600_000, 3_600_000]),
    mixedEveryMs: {
      "batch-scales": 8_000,
      kubectl: 3_000,
      "container-crashes": pick(random, [2_000, 10_000]),
      ...sometimes("services-paused", 25_000),
      ...sometimes("services-clock-stepped", 2_500),
    },
  };
}

/** The agents also run containers with images, networks and volumes. */
export function mixedAgentOptions(
  options: SimOptions,
  observer: ContainerObserver,
  name: string,
): AgentMachineOptions {
  const base = agentOptions(options, observer, name);
  const disk = { name: "disk", type: "SCALAR", scalar: { value: 100_000 } } as const;
  return {
    ...base,
    name: "containerd",
    info: { resources: [...(base.info.resources ?? []), disk] },
    networks: { ...base.networks, ...createAgentFakes(Number(name.slice(1))).networks },
  };
}
