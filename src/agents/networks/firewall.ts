// The default bridge's iptables rules. They let containers work where the FORWARD or INPUT policy is DROP, as on hosts
// with Docker or ufw. Each bridge has its own chains, and no other rule is changed. Like the bridge, they outlive its
// containers.

import type { ProgramResult } from "../programs/run.ts";
import type { Bridge } from "./default-bridge.ts";
import { RULES_OUTPUT_BYTES_MAX } from "./limits.ts";
import { runProgram } from "./programs.ts";

export interface Chain {
  readonly table: "filter" | "nat";
  /** The built-in chain that jumps to this one. */
  readonly parent: string;
  readonly name: string;
  readonly rules: readonly string[];
}

/** The chain that the CNI firewall plugin reserves for the operator's rules. They take precedence over ours. */
export const ADMIN_CHAIN = "CNI-ADMIN";

export const MODULES_HINT =
  "Check that the kernel has the netfilter modules; on RHEL 10, install kernel-modules-extra for the running kernel.";

export function bridgeChains({ device, subnet, gateway }: Bridge): readonly Chain[] {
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

/** Rewrites the chains that are not in effect or have other rules. Returns whether there were any. */
export async function ensureChains(chains: readonly Chain[]): Promise<boolean> {
  const inputs: string[] = [];
  for (const chain of chains) {
    const jump = await iptables(["-t", chain.table, "-C", chain.parent, "-j", chain.name]);
    if (!jump.succeeded || !(await hasRules(chain))) inputs.push(restoreInput(chain, jump.succeeded));
  }
  if (inputs.length === 0) return false;
  // This fails if the chain exists. Declaring it to iptables-restore would flush it.
  await iptables(["-N", ADMIN_CHAIN]);
  const result = await runProgram(["iptables-restore", "--wait", "--noflush"], {}, inputs.join(""));
  if (result.succeeded) return true;
  // One line, because the agent reports only the first line as its problem.
  const reason = result.stderr.trim().replaceAll("\n", "; ") || result.exitDescription;
  throw new Error(`cannot add the firewall rules of ${chains[0]?.name}: ${reason}. ${MODULES_HINT}`);
}

async function hasRules({ table, name, rules }: Chain): Promise<boolean> {
  const found = await listRules(table, name);
  return found?.map(normalize).join() === rules.map((rule) => normalize(`-A ${name} ${rule}`)).join();
}

/** iptables prints a rule's options and states in its own order, and adds the implied match and prefix length. */
function normalize(rule: string): string {
  const words = rule.replaceAll("/32", "").split(/[ ,]/);
  return [...new Set(words)]
    .filter((word) => word !== "-m")
    .sort()
    .join(" ");
}

/** In the format of `iptables -S`. Null if the chain does not exist or iptables cannot read it. */
export async function listRules(table: Chain["table"], chain?: string): Promise<readonly string[] | null> {
  const { succeeded, stdout } = await iptables(["-t", table, "-S", ...(chain === undefined ? [] : [chain])]);
  return succeeded ? stdout.split("\n").filter((line) => line.startsWith("-A ")) : null;
}

/** Ignores chains that do not exist. */
export async function removeChains(chains: readonly Omit<Chain, "rules">[]): Promise<void> {
  for (const { table, parent, name } of chains) {
    for (const command of [["-D", parent, "-j"], ["-F"], ["-X"]])
      await iptables(["-t", table, ...command, name]);
  }
}

/** The jump is inserted first, because some firewalls end the built-in chains with a REJECT rule. */
function restoreInput({ table, parent, name, rules }: Chain, hasJump: boolean): string {
  const lines = [
    ...rules.map((rule) => `-A ${name} ${rule}`),
    ...(hasJump ? [] : [`-I ${parent} -j ${name}`]),
  ];
  return [`*${table}`, `:${name} - [0:0]`, ...lines, "COMMIT", ""].join("\n");
}

export function iptables(args: readonly string[]): Promise<ProgramResult> {
  return runProgram(["iptables", "--wait", ...args], {}, "", RULES_OUTPUT_BYTES_MAX).catch((error: Error) => {
    throw new Error(`${error.message}; install the package iptables`, { cause: error });
  });
}
