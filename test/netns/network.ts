// A lab's private network: one namespace per host, joined by a bridge in its own namespace so that it is invisible
// outside. nftables drops packets at the receiver, and links are taken down at the bridge.
import { run } from "./commands.ts";

const PREFIX = "10.99.0";
const DEVICE = "eth0";
const TABLE = "lab";

/** Drops packets from one host to another, in that direction only. */
export interface Cut {
  readonly from: string;
  readonly to: string;
}

/** Drops a random share of a host's incoming packets. */
export interface Loss {
  readonly at: string;
  readonly percent: number;
}

export interface LabNetwork {
  /** IPv4 address of a host. */
  address(host: string): string;
  /** Returns the command prefix that runs a program in a host's namespace without an intermediate process. */
  inside(host: string): readonly string[];
  /** Replaces all faults. Resolves when they are in effect. */
  setFaults(faults: { readonly cuts?: readonly Cut[]; readonly losses?: readonly Loss[] }): Promise<void>;
  /** Sets a host's link up or down at the bridge. */
  setLink(host: string, isUp: boolean): Promise<void>;
  /** Packets that the faults have dropped so far. */
  dropped(): Promise<number>;
  destroy(): Promise<void>;
}

/**
 * @param lab the prefix of the namespace names
 * @param prefix the first three octets of the hosts' addresses
 * @param prepare adds the interfaces that precede eth0 in a host's namespace
 */
export async function createNetwork(
  lab: string,
  hosts: readonly string[],
  prefix = PREFIX,
  prepare?: (host: string, number: number) => Promise<void>,
): Promise<LabNetwork> {
  const bridge = namespaceOf(lab, "bridge");
  await run("ip", ["netns", "add", bridge]);
  await run("ip", ["-netns", bridge, "link", "add", "br0", "type", "bridge"]);
  await run("ip", ["-netns", bridge, "link", "set", "br0", "up"]);
  const address = (host: string) => `${prefix}.${hosts.indexOf(host) + 1}`;
  for (const [at, host] of hosts.entries()) {
    await run("ip", ["netns", "add", namespaceOf(lab, host)]);
    await prepare?.(host, at + 1);
    await addHost(lab, host, address(host));
  }
  let faulty = new Map<string, string>();
  let droppedBefore = 0;

  async function counted(): Promise<number> {
    const counts = await Promise.all([...faulty.keys()].map((host) => droppedAt(namespaceOf(lab, host))));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  return {
    address,
    inside: (host) => ["nsenter", `--net=/run/netns/${namespaceOf(lab, host)}`],
    async setFaults({ cuts = [], losses = [] }) {
      droppedBefore += await counted();
      const rules = rulesByHost(cuts, losses, address);
      const touched = new Set([...faulty.keys(), ...rules.keys()]);
      await Promise.all([...touched].map((host) => setRules(namespaceOf(lab, host), rules.get(host) ?? "")));
      faulty = rules;
    },
    setLink: async (host, isUp) => {
      await run("ip", ["-netns", bridge, "link", "set", host, isUp ? "up" : "down"]);
    },
    dropped: async () => droppedBefore + (await counted()),
    destroy: async () => {
      for (const host of [...hosts, "bridge"]) await run("ip", ["netns", "del", namespaceOf(lab, host)]);
    },
  };
}

export function namespaceOf(lab: string, host: string): string {
  return `${lab}-${host}`;
}

async function addHost(lab: string, host: string, address: string): Promise<void> {
  const bridge = namespaceOf(lab, "bridge");
  const own = namespaceOf(lab, host);
  await run("ip", [
    ...["-netns", bridge, "link", "add", host],
    ...["type", "veth", "peer", "name", DEVICE, "netns", own],
  ]);
  await run("ip", ["-netns", bridge, "link", "set", host, "master", "br0", "up"]);
  await run("ip", ["-netns", own, "address", "add", `${address}/24`, "dev", DEVICE]);
  await run("ip", ["-netns", own, "link", "set", DEVICE, "up"]);
  await run("ip", ["-netns", own, "link", "set", "lo", "up"]);
}

function rulesByHost(
  cuts: readonly Cut[],
  losses: readonly Loss[],
  address: (host: string) => string,
): Map<string, string> {
  const rules = new Map<string, string>();
  const add = (host: string, rule: string) =>
    rules.set(host, `${rules.get(host) ?? ""}${rule} counter drop\n`);
  for (const { from, to } of cuts) add(to, `ip saddr ${address(from)}`);
  for (const { at, percent } of losses) add(at, `iifname "${DEVICE}" numgen random mod 100 < ${percent}`);
  return rules;
}

/** Replaces the table in one transaction. Adding it first lets the delete succeed even if it did not exist. */
export function rulesText(rules: string): string {
  const chain = `chain arriving {\ntype filter hook input priority 0\n${rules}\n}`;
  return `add table ip ${TABLE}\ndelete table ip ${TABLE}\ntable ip ${TABLE} {\n${chain}\n}\n`;
}

async function setRules(namespace: string, rules: string): Promise<void> {
  await run("ip", ["netns", "exec", namespace, "nft", "-f", "-"], rulesText(rules));
}

async function droppedAt(namespace: string): Promise<number> {
  const text = await run("ip", ["netns", "exec", namespace, "nft", "list", "table", "ip", TABLE]);
  return [...text.matchAll(/counter packets (\d+)/g)].reduce((sum, [, count]) => sum + Number(count), 0);
}
