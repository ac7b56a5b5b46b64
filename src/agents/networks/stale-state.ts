// Removes what containers that no longer exist have left on the host. Saved firewall rules bring such state back, and a
// wiped work directory loses its records. Each function reads the host before the leases, so that it never mistakes a
// container that is just starting for a stale one.

import { rm } from "node:fs/promises";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { numberToIpv4 } from "../../kernel/cidr.ts";
import type { Logger } from "../../kernel/ports.ts";
import { listPluginRules, removePluginRules } from "../../migrations/agents/firewall-plugin.ts";
import { CNI_NETWORK } from "../cluster-network/layout.ts";
import { readMountPoints } from "../runtimes/mount-points.ts";
import { readConfigurations } from "./configurations.ts";
import { formatSubnet, isDefaultBridge, isInSubnet, readRoutes } from "./default-bridge.ts";
import { deleteFlowsOf } from "./flows.ts";
import { DEFAULT_LEASES_DIR, type Lease, leasesDirOf, listDirectory, readLeases } from "./leases.ts";
import { releaseNamespace } from "./namespace.ts";
import { type PortMappings, removePortMappings } from "./port-mappings.ts";
import { runProgram } from "./programs.ts";
import { recordedOwners } from "./records.ts";

/** What identifies this agent's state on the host. */
export interface Ownership {
  /** The directory of the agent's network records. */
  readonly dir: string;
  /** The directory of the operator's CNI configurations. */
  readonly configurations: string;
  readonly pluginDirs: readonly string[];
  /** Null unless this agent is the host's member of the cluster network. The range is null until a master sends it. */
  readonly cluster: { readonly leasesDir: string; readonly range: string | null } | null;
  readonly logger: Logger;
}

/** Agents generate UUIDs. Docker, Podman and containerd's CRI use other ids. */
const AGENT_CONTAINER_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

export async function removeStaleMappings(own: Ownership, all: readonly PortMappings[]): Promise<void> {
  const owners = new Set(await recordedOwners(own.dir));
  const unknown = all.filter(({ containerId }) => !owners.has(containerId));
  for (const [network, candidates] of Map.groupBy(unknown, (each) => each.network)) {
    const leases = await leasesOf(own, network);
    if (leases === null) continue;
    const isBuiltIn = network === CNI_NETWORK || isDefaultBridge(network);
    for (const mappings of candidates) {
      const { containerId } = mappings;
      if (leases.some(({ holder }) => holder === containerId)) continue;
      if (!isBuiltIn && !AGENT_CONTAINER_ID.test(containerId)) continue;
      await removePortMappings(mappings, own.pluginDirs);
      own.logger.info("network.stale-port-mappings-removed", { network, containerId });
    }
  }
}

/** Removes the forwarding rules, veths and loopback addresses of the built-in networks' free addresses. */
export async function removeStaleAddresses(own: Ownership): Promise<void> {
  const [routes, rules] = await Promise.all([readRoutes(), listPluginRules()]);
  const loopback = networkInterfaces().lo ?? [];
  for (const route of routes.filter(({ device }) => isDefaultBridge(device)))
    await removePluginRules(rules, await freeAddresses(own, route.device, formatSubnet(route)));
  if (own.cluster?.range == null) return;
  const isFree = await freeAddresses(own, CNI_NETWORK, own.cluster.range);
  await removePluginRules(rules, isFree);
  for (const { device, address, prefix } of routes)
    if (prefix === 32 && /^veth[0-9a-f]{8}$/.test(device) && isFree(numberToIpv4(address)))
      await runProgram(["ip", "link", "delete", device]);
  for (const { address } of loopback.filter((each) => isFree(each.address)))
    await runProgram(["ip", "-4", "address", "flush", "dev", "lo", "scope", "host", "to", `${address}/32`]);
}

/**
 * Releases the namespace and the addresses of a container whose record is lost.
 * @returns whether it had an address
 */
export async function releaseUnrecorded(own: Ownership, owner: string): Promise<boolean> {
  // Other ids are chosen by clients, so another agent may have a container with the same one.
  if (!AGENT_CONTAINER_ID.test(owner)) return false;
  // The mount has moved along if the work directory was renamed.
  for (const path of await readMountPoints())
    if (path.endsWith(`/networks/${owner}/namespace`)) await releaseNamespace(path, {});
  const bridges = (await listDirectory(DEFAULT_LEASES_DIR)).filter(isDefaultBridge);
  const { networks } = await readConfigurations(own.configurations);
  const leases = await Promise.all([...bridges, ...networks.keys()].map((name) => leasesOf(own, name)));
  const held = leases.flatMap((each) => each ?? []).filter(({ holder }) => holder === owner);
  for (const { address, file } of held) {
    await deleteFlowsOf(address);
    await rm(file, { force: true });
  }
  return held.length > 0;
}

/** The leases that an executor has given to its containers. @param dir the directory of the executor's record */
export function delegatedLeases(dir: string): Promise<readonly Lease[]> {
  return readLeases(join(dir, "leases", CNI_NETWORK));
}

async function freeAddresses(own: Ownership, network: string, subnet: string) {
  const leased = new Set((await leasesOf(own, network))?.map(({ address }) => address));
  return (address: string): boolean => isInSubnet(address, subnet) && !leased.has(address);
}

/** Null if the network is not this agent's, or has no lease files. */
async function leasesOf(own: Ownership, network: string): Promise<readonly Lease[] | null> {
  if (isDefaultBridge(network)) return await readLeases(join(DEFAULT_LEASES_DIR, network));
  if (network === CNI_NETWORK) {
    if (own.cluster === null) return null;
    const leases = await readLeases(join(own.cluster.leasesDir, CNI_NETWORK));
    const holders = new Set(leases.map(({ holder }) => holder));
    const delegated = await Promise.all([...holders].map((holder) => delegatedLeases(join(own.dir, holder))));
    return [...leases, ...delegated.flat()];
  }
  const configuration = (await readConfigurations(own.configurations)).networks.get(network);
  const dir = configuration === undefined ? null : leasesDirOf(configuration);
  return dir === null ? null : await readLeases(dir);
}
