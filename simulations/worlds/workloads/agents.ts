// The agents of the workloads world, which differ in everything that placement considers.
import type { CheckOutcome } from "../../../src/agents/checks/outcome.ts";
import type { ServerProbe } from "../../../src/agents/checks/probe.ts";
import type { Resource } from "../../../src/contract/types.ts";
import { parseAttributes } from "../../../src/host/config/agent-resources.ts";
import type { ContainerId } from "../../../src/kernel/ids.ts";
import type { Random } from "../../../src/kernel/ports.ts";
import { between, chance, pick, seededRandom } from "../../../src/kernel/random.ts";
import { expandAgentSpecs } from "../../../src/testkit/agent-specs.ts";
import { createAgentFakes } from "../../../src/testkit/machines/agent-fakes.ts";
import type { AgentMachineOptions } from "../../../src/testkit/machines/agent-machine.ts";
import type { CommandBehavior, ContainerObserver } from "../../../src/testkit/virtual/sim-runtime.ts";
import { DEFECT, FIXED_PORT, SHOP } from "../../actors/users/objects.ts";
import type { SimOptions } from "../cluster/options.ts";
import { agentOptions } from "../kubernetes/options.ts";
import type { Features } from "./features.ts";

export const REGION = "home";

const DEFECTS: Readonly<Record<string, Partial<CommandBehavior>>> = {
  unhealthy: { isHealthy: () => false },
  // Without a health check, an instance that runs for two seconds counts as healthy.
  crashes: { isHealthy: () => false, runMs: 800, exitCode: 1 },
};

export interface Host {
  readonly cpus: number;
  /** Further CPUs, which are reserved for the namespace `shop`. */
  readonly reservedCpus: number;
  readonly mem: number;
  readonly gpus: number;
  readonly ports: number;
  readonly zone: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly hasClusterNetwork: boolean;
}

/** By hostname. */
export type Hosts = Readonly<Record<string, Host>>;

export function drawHosts(random: Random, has: Features): Hosts {
  const draw = (at: number): Host => ({
    // Most checks of a restore need tasks that run.
    cpus: pick(random, [3, 4, 4, 6]) * (has.restore ? 2 : 1),
    reservedCpus: has.reservations && at === 0 ? 2 : 0,
    mem: 8_192,
    gpus: has.gpus && at === 1 ? 2 : 0,
    ports: has.ports && at > 0 ? 2 : 100,
    zone: pick(random, ["east", "west"]),
    attributes: {
      rack: `${1 + (at % 2)}`,
      ...(chance(random, 2 / 3) && { storage: pick(random, ["ssd", "hdd"]) }),
    },
    hasClusterNetwork: !has.networks || at !== 1,
  });
  return Object.fromEntries(
    Array.from({ length: pick(random, [2, 2, 3, 3, 4]) }, (_, at) => [`a${at + 1}`, draw(at)]),
  );
}

type Probe = (hostname: string, container: ContainerId, probe: ServerProbe) => CheckOutcome;

/** The agents run containers with images, networks and volumes, and the executors of Kubernetes. */
export function agentOptionsFor(hosts: Hosts, probe: Probe) {
  return (options: SimOptions, observer: ContainerObserver, name: string): AgentMachineOptions => {
    const host = hosts[name] as Host;
    const { clusterNetwork, ...base } = agentOptions(options, observer, name);
    const random = seededRandom(`${options.seed} run times ${name}`);
    return {
      ...base,
      ...hardwareOf(host),
      ...(host.hasClusterNetwork && clusterNetwork && { clusterNetwork }),
      name: "containerd",
      networks: { ...base.networks, ...createAgentFakes(Number(name.slice(1))).networks },
      probes: { ...base.probes, probeContainer: (id, request) => probe(name, id, request) },
      // The tasks of an array must not end together, or a large task would start without a hold.
      behavior(spec) {
        const behavior = { ...base.behavior(spec), ...DEFECTS[spec.environment[DEFECT] ?? ""] };
        return { ...behavior, runMs: (behavior.runMs * between(random, 40, 100)) / 100 };
      },
    };
  };
}

function hardwareOf(host: Host): Pick<AgentMachineOptions, "info" | "gpus"> {
  const [{ info = {}, gpus = [] } = {}] = expandAgentSpecs([
    { ...host, region: REGION, ports: [FIXED_PORT, FIXED_PORT + host.ports - 1] },
  ]);
  const reserved: Resource = {
    name: "cpus",
    type: "SCALAR",
    scalar: { value: host.reservedCpus },
    role: SHOP,
  };
  const resources = [...(info.resources ?? []), ...(host.reservedCpus > 0 ? [reserved] : [])];
  // The agent's own parser makes a number of `rack:1`.
  const attributes = Object.entries(host.attributes).flatMap((entry) => parseAttributes(entry.join(":")));
  return { gpus, info: { ...info, resources, attributes } };
}
