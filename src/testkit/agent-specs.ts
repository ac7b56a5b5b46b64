// Expands the `agents` option into one hardware description per agent.

import type { Attribute, Resource } from "../contract/types.ts";
import { REVOCABLE_PERCENT_MAX } from "../kernel/agents/oversubscription.ts";
import { WEB_PORTS } from "../placement/resources/ports.ts";
import type { AgentMachineOptions } from "./machines/agent-machine.ts";
import type { AgentSpec } from "./types.ts";

/** The resources, attributes and speed of one agent. */
export interface Hardware
  extends Pick<
    AgentMachineOptions,
    "info" | "gpus" | "gpuProblem" | "architecture" | "emulates" | "clusterNetwork" | "revocablePercent"
  > {
  readonly slowness: number;
  /** The agent cannot attach Ceph volumes. */
  readonly lacksCeph?: boolean;
  /** The hostname. Default: `a` and the agent's number. */
  readonly name?: string;
  /** Replaces `info` in a cluster with services, whose agents also offer the ports that `tepui setup` adds. */
  readonly setupInfo?: AgentMachineOptions["info"];
}

const AGENTS_MAX = 20_000;

/** Returns one entry per agent. @throws Error if a count or amount is invalid */
export function expandAgentSpecs(agents: number | readonly AgentSpec[]): readonly Hardware[] {
  const specs = typeof agents === "number" ? [{ count: agents }] : agents;
  const all = specs.flatMap((spec) => {
    const { count = 1 } = spec;
    if (!Number.isInteger(count) || count < 0 || count > AGENTS_MAX)
      throw new Error(`"agents" must be an integer from 0 to ${AGENTS_MAX}, got ${count}`);
    return Array.from({ length: count }, () => toHardware(spec));
  });
  if (all.length > AGENTS_MAX)
    throw new Error(`"agents" describes ${all.length} agents; the maximum is ${AGENTS_MAX}`);
  return all;
}

function toHardware(spec: AgentSpec): Hardware {
  const { cpus = 4, mem = 8_192, disk = 100_000, gpus = 0, ports = [31_000, 32_000], slowness = 1 } = spec;
  for (const [name, amount] of Object.entries({ cpus, mem, disk, gpus, slowness }))
    if (!(amount >= 0)) throw new Error(`an agent's "${name}" must be a non-negative number, got ${amount}`);
  const [begin, end] = ports;
  const infoWith = (morePorts: readonly number[]): Hardware["info"] => {
    const range = [...morePorts.map((port) => ({ begin: port, end: port })), { begin, end }];
    const resources: readonly Resource[] = [
      ...scalars({ cpus, mem, disk, gpus }),
      { name: "ports", type: "RANGES", ranges: { range } },
    ];
    return { resources, attributes: attributesOf(spec), ...domainOf(spec) };
  };
  return {
    slowness,
    info: infoWith([]),
    ...(spec.ports === undefined && { setupInfo: infoWith(WEB_PORTS) }),
    gpus: gpuNames(gpus),
    ...revocableOf(spec),
  };
}

function revocableOf({ oversubscription: percent = 0 }: AgentSpec): Pick<Hardware, "revocablePercent"> {
  if (!Number.isInteger(percent) || percent < 0 || percent > REVOCABLE_PERCENT_MAX)
    throw new Error(
      `an agent's "oversubscription" must be an integer from 0 to ${REVOCABLE_PERCENT_MAX}, got ${percent}`,
    );
  return percent === 0 ? {} : { revocablePercent: { cpus: percent, mem: percent } };
}

export function gpuNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => `simulated.com/gpu=${i}`);
}

function scalars(amounts: Readonly<Record<string, number>>): readonly Resource[] {
  const positive = Object.entries(amounts).filter(([, value]) => value > 0);
  return positive.map(([name, value]) => ({ name, type: "SCALAR", scalar: { value } }));
}

function attributesOf({ attributes = {} }: AgentSpec): readonly Attribute[] {
  return Object.entries(attributes).map(([name, value]) => ({ name, type: "TEXT", text: { value } }));
}

function domainOf({ region, zone }: AgentSpec): Pick<Hardware["info"], "domain"> {
  if (region === undefined && zone === undefined) return {};
  const fault_domain = { region: { name: region ?? "region" }, zone: { name: zone ?? "zone" } };
  return { domain: { fault_domain } };
}
