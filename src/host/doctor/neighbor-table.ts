// Checks that the kernel's ARP table can hold the agents in this host's subnets. Its limits apply to all network
// namespaces of the host, so the agent leaves them to the operator.
import { readFile } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { overlaps, subnetOf } from "../../kernel/cidr.ts";
import { type Finding, finding } from "./finding.ts";

const SYSCTL = "net.ipv4.neigh.default.gc_thresh";
const FILE = "/etc/sysctl.d/60-tepui-neighbors.conf";

/** @param peers the agents' addresses */
export async function checkNeighborTable(peers: readonly string[]): Promise<readonly Finding[]> {
  // Only the initial network namespace has the file.
  const limit = await readFile("/proc/sys/net/ipv4/neigh/default/gc_thresh3", "latin1").catch(() => null);
  if (limit === null || peers.length === 0) return [];
  const subnets = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .flatMap(({ family, internal, cidr }) => (family === "IPv4" && !internal && cidr ? subnetOf(cidr) : []));
  return neighborFindings(peers, subnets, Number(limit));
}

/** Leaves half of the table to containers and other hosts. */
export function neighborFindings(
  peers: readonly string[],
  subnets: readonly string[],
  limit: number,
): readonly Finding[] {
  const count = peers.filter((peer) => subnets.some((subnet) => overlaps(subnet, peer))).length;
  if (2 * count <= limit) return [];
  const message = `${count} agents are in this host's subnets, and the kernel drops packets when its ARP table exceeds ${limit} entries`;
  const settings = `${SYSCTL}2=${2 * count} ${SYSCTL}3=${4 * count}`;
  return [
    finding("network", "warning", message, {
      fix: "Raise the limit on the agents and the masters.",
      commands: [`sudo sysctl -w ${settings} | sudo tee ${FILE}`],
    }),
  ];
}
