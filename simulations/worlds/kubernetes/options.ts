// Derives a Kubernetes run from its seed: the cluster world's faults, the workload, and agents that can run executors.
import type { ContainerSpec } from "../../../src/agents/runtime.ts";
import type { ClusterSpec } from "../../../src/frameworks/kubernetes/model.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import type { AgentMachineOptions } from "../../../src/testkit/machines/agent-machine.ts";
import type { ContainerObserver } from "../../../src/testkit/virtual/sim-runtime.ts";
import { agentMachineOptions } from "../cluster/agent-options.ts";
import type { SimOptions } from "../cluster/options.ts";
import { frameworkSwarm } from "../framework-options.ts";

export const KUBERNETES_TICKS = 6_000;
export const KUBERNETES_ROLE = "kubernetes";
export const COMPETITOR_ROLE = "batch";

export interface KubernetesOptions extends SimOptions {
  readonly spec: ClusterSpec;
  /** The size of each Deployment's pods. */
  readonly podCpus: readonly number[];
  readonly hasDaemonSet: boolean;
  /** Of the competing framework. */
  readonly guaranteedCpus: number;
  /** See `ApiServer.faultProbability`. */
  readonly apiFaultProbability: number;
  /** Mean intervals. An omitted action never happens. */
  readonly actionEveryMs: Readonly<Partial<Record<Action, number>>>;
}

export const ACTIONS = [
  "user-acts",
  "competitor-scales",
  "executor-crashes",
  "agent-lost",
  "upgraded",
] as const;
export type Action = (typeof ACTIONS)[number];

export function kubernetesSwarm(seed: string, ticks: number): KubernetesOptions {
  const options = frameworkSwarm(seed, ticks);
  const random = seededRandom(`kubernetes ${seed}`);
  // With all faults at their usual rates, a node rarely lives for long enough to get pods.
  const slowdown = pick(random, [2, 8, 32]);
  const faults = Object.entries(options.faultEveryMs).map(([kind, everyMs]) => [kind, everyMs * slowdown]);
  const sometimes = (action: Action, everyMs: number) => (chance(random, 1 / 2) ? { [action]: everyMs } : {});
  return {
    ...options,
    agents: between(random, 2, 4),
    agentCpus: between(random, 3, 6),
    agentMem: 65_536,
    masters: Math.min(options.masters, 3),
    faultEveryMs: {
      ...Object.fromEntries(faults),
      "leader-transferred": pick(random, [5_000, 30_000]),
      "framework-crashes": pick(random, [8_000, 40_000]),
    },
    settings: { ...options.settings, network: { range: "10.64.0.0/12", virtualRange: "10.80.0.0/16" } },
    policy: { ...options.policy, preemption: true, preemptionNoticeMs: pick(random, [0, 1_000]) },
    // Raft timers would dominate the CPU time.
    raft: { ...options.raft, tickMs: 100, heartbeatMs: 200, electionMinMs: 1_000, electionMaxMs: 2_000 },
    drainEveryMs: pick(random, [null, null, 8_000]),
    spec: {
      name: "dev",
      role: KUBERNETES_ROLE,
      createdAt: 0,
      generation: 1,
      programs: { downloads: {} },
      serviceRange: "10.96.0.0/16",
      nodePortRange: "30000-30999",
      pauseImage: "pause",
      replicas: pick(random, [1, 3] as const),
      nodeIdleTimeoutMs: pick(random, [1_000, 5_000]),
    },
    podCpus: [0.25, 1, pick(random, [0.5, 2, 2, 100])],
    hasDaemonSet: chance(random, 1 / 2),
    guaranteedCpus: between(random, 0, 2),
    apiFaultProbability: pick(random, [0, 0.02, 0.1]),
    actionEveryMs: {
      "user-acts": pick(random, [400, 2_000]),
      "competitor-scales": 6_000,
      ...sometimes("executor-crashes", 15_000),
      ...sometimes("agent-lost", 40_000),
      ...sometimes("upgraded", 60_000),
    },
  };
}

/** The agents have ports and are on the cluster network. An executor runs until its simulated program exits. */
export function agentOptions(
  options: SimOptions,
  observer: ContainerObserver,
  name: string,
): AgentMachineOptions {
  const base = agentMachineOptions(options, observer);
  const ports = {
    name: "ports",
    type: "RANGES",
    ranges: { range: [{ begin: 31_000, end: 32_000 }] },
  } as const;
  const delegated = {
    cniConfigDir: "",
    cniPluginDir: "",
    device: "",
    range: "10.64.0.0/12",
    addresses: [],
    hostAddress: "10.64.0.1",
    nameServer: "10.64.0.1",
  };
  return {
    ...base,
    info: { resources: [...(base.info.resources ?? []), ports] },
    behavior: (spec) =>
      isExecutor(spec) ? { runMs: Infinity, exitCode: 0, termMs: -1 } : base.behavior(spec),
    networks: { ...base.networks, delegate: async () => delegated },
    clusterNetwork: {
      register: () => ({ problem: null, address: `192.0.2.${name.slice(1)}`, localNetworks: [] }),
      receive: () => undefined,
      leave: async () => undefined,
    },
  };
}

export function isExecutor({ executor }: ContainerSpec): boolean {
  return executor !== undefined;
}
