// The default bridge's iptables rules. They let containers work where the FORWARD or INPUT policy is DROP, as on hosts
// with Docker or ufw. Each bridge has its own chains, and no other rule is changed. Like the bridge, they outlive its
// containers.
import type { Bridge } from "./default-bridge.ts";
import { type ProgramResult, runProgram } from "./programs.ts";

export interface Chain {
  readonly table: "filter" | "nat";
  /** The built-in chain that jumps to this one. */
  readonly parent: string;
  readonly name: string;
  readonly rules: readonly string[];
}

/** The chain that the CNI firewall plugin reserves for the operator's rules. They take precedence over ours. */
export const ADMIN_CHAIN = "CNI-ADMIN";
/** The chain in which the portmap plugin has rules for each container. */
const PORTMAP_CHAIN = "CNI-HOSTPORT-DNAT";

function chainsOf({ device, subnet, gateway }: Bridge): readonly Chain[] {
  const chain = (table: Chain["table"], parent: string, rules: readonly string[]): Chain => ({
    table,
    parent,
    name: `${device.toUpperCase()}-${parent}`,
    rules,
  });
  const dns = (protocol: string) => `-i ${device} -d ${gateway} -p ${protocol} --dport 53 -j ACCEPT`;
  return [
    chain("filter", "FORWARD", [
      `-i ${device} -j ${ADMIN_CHAIN}`,
      `-o ${device} -j ${ADMIN_CHAIN}`,
      // With br_netfilter, this also covers traffic between containers.
      `-i ${device} -s ${subnet} -j ACCEPT`,
      // DNAT matches connections to published ports only.
      `-o ${device} -m conntrack --ctstate DNAT,RELATED,ESTABLISHED -j ACCEPT`,
    ]),
    chain("filter", "INPUT", [dns("udp"), dns("tcp")]),
    chain("nat", "POSTROUTING", ["-d 224.0.0.0/4 -j RETURN", `-s ${subnet} ! -d ${subnet} -j MASQUERADE`]),
  ];
}

/** Creates the bridge's chains that are not in effect. Returns whether there were any. */
export function ensureBridgeRules(bridge: Bridge): Promise<boolean> {
  return ensureChains(chainsOf(bridge));
}

/** Creates the chains that are not in effect. Returns whether there were any. */
export async function ensureChains(chains: readonly Chain[]): Promise<boolean> {
  const missing: Chain[] = [];
  for (const chain of chains) {
    const jump = await iptables(["-t", chain.table, "-C", chain.parent, "-j", chain.name]);
    if (!jump.succeeded) missing.push(chain);
  }
  if (missing.length === 0) return false;
  // This fails if the chain exists. Declaring it to iptables-restore would flush it.
  await iptables(["-N", ADMIN_CHAIN]);
  const input = missing.map(restoreInput).join("");
  const result = await runProgram(["iptables-restore", "--wait", "--noflush"], {}, input);
  if (result.succeeded) return true;
  throw new Error(
    `cannot add the firewall rules of ${missing[0]?.name}: ${result.stderr.trim() || result.exitDescription}`,
  );
}

/** Ignores chains that do not exist. */
export async function removeChains(chains: readonly Omit<Chain, "rules">[]): Promise<void> {
  for (const { table, parent, name } of chains) {
    for (const command of [["-D", parent, "-j"], ["-F"], ["-X"]])
      await iptables(["-t", table, ...command, name]);
  }
}

/** The jump is inserted first, because some firewalls end the built-in chains with a REJECT rule. */
function restoreInput({ table, parent, name, rules }: Chain): string {
  const lines = rules.map((rule) => `-A ${name} ${rule}`);
  return [`*${table}`, `:${name} - [0:0]`, ...lines, `-I ${parent} -j ${name}`, "COMMIT", ""].join("\n");
}

/** Returns the IDs of the containers whose port mappings are in effect. */
export async function containersWithPortMappings(): Promise<ReadonlySet<string>> {
  const { stdout } = await iptables(["-t", "nat", "-S", PORTMAP_CHAIN]);
  return new Set(stdout.match(/(?<= id: \\")[^\\]+/g));
}

function iptables(args: readonly string[]): Promise<ProgramResult> {
  return runProgram(["iptables", "--wait", ...args], {}).catch((error: Error) => {
    throw new Error(`${error.message}; install the package iptables`, { cause: error });
  });
}
