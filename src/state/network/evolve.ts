// Applies the events of the cluster network.

import { clearFiltersOfAgent } from "../../allocator/index.ts";
import { assertDefined } from "../../kernel/assert.ts";
import { cidrOf, ipv4ToNumber, numberToIpv4 } from "../../kernel/cidr.ts";
import type { WallMillis } from "../../kernel/ids.ts";
import { groupOfAddress } from "../../kernel/namespaced-names.ts";
import type { EventOf } from "../events.ts";
import { taskOf } from "../lookups.ts";
import type { ClusterState } from "../model.ts";
import { countTask } from "../namespaces/held.ts";
import { SUBNET_PREFIX } from "./limits.ts";
import type { NetworkAllocation, NetworkState, VirtualAddressRecord } from "./model.ts";

export function networkRangesSet({ network }: ClusterState, { ranges }: EventOf<"NetworkRangesSet">): void {
  network.allocation = ranges === null ? null : { ...ranges, lastSubnet: null, lastAddress: null };
  delete network.fences;
  network.agents.clear();
  network.addresses.clear();
  network.namesByAddress.clear();
  network.countsByGroup.clear();
}

export function agentNetworkChanged(
  state: ClusterState,
  { agent, isAdopted }: EventOf<"AgentNetworkChanged">,
): void {
  const { network } = state;
  if (!network.agents.has(agent.id) && isAdopted !== true)
    network.allocation = { ...allocationOf(network), lastSubnet: agent.subnet };
  network.agents.set(agent.id, agent);
  // Frameworks may have declined the agent because it was not on the network.
  clearFiltersOfAgent(state.allocator, agent.id);
}

export function networkCreated(
  { network }: ClusterState,
  { name, owner }: EventOf<"NetworkCreated">,
  wall: WallMillis,
): void {
  network.networks.set(name, { name, owner, createdAt: wall });
}

export function networkDeleted({ network }: ClusterState, { name }: EventOf<"NetworkDeleted">): void {
  network.networks.delete(name);
}

export function virtualAddressAssigned(
  { network, time }: ClusterState,
  { name, address, owner, isAdopted }: EventOf<"VirtualAddressAssigned">,
): void {
  addVirtualAddress(network, { name, address, owner, usedAt: time });
  // An address that a VIP label chose is its own name, and takes no part in the rotation.
  if (name !== address && isAdopted !== true)
    network.allocation = { ...allocationOf(network), lastAddress: address };
}

export function addVirtualAddress(network: NetworkState, record: VirtualAddressRecord): void {
  if (!network.addresses.has(record.name)) countAddress(network, record.name, 1);
  network.addresses.set(record.name, record);
  network.namesByAddress.set(record.address, record.name);
}

function countAddress({ countsByGroup }: NetworkState, name: string, sign: 1 | -1): void {
  const group = groupOfAddress(name);
  const count = (countsByGroup.get(group) ?? 0) + sign;
  if (count === 0) countsByGroup.delete(group);
  else countsByGroup.set(group, count);
}

export function backendsDeclared(
  { network }: ClusterState,
  { name, ports }: EventOf<"BackendsDeclared">,
): void {
  network.addresses.set(name, { ...addressOf(network, name), declared: ports });
}

export function virtualAddressesRenewed(
  { network, time }: ClusterState,
  { names }: EventOf<"VirtualAddressesRenewed">,
): void {
  for (const name of names) network.addresses.set(name, { ...addressOf(network, name), usedAt: time });
}

export function virtualAddressesReleased(
  { network }: ClusterState,
  { names }: EventOf<"VirtualAddressesReleased">,
): void {
  for (const name of names) {
    network.namesByAddress.delete(addressOf(network, name).address);
    network.addresses.delete(name);
    countAddress(network, name, -1);
  }
}

export function taskNetworkAttached(state: ClusterState, event: EventOf<"TaskNetworkAttached">): void {
  const task = taskOf(state, event.frameworkId, event.taskId);
  if (task.holdsResources) countTask(state, task, -1);
  task.network = event.network;
  if (task.holdsResources) countTask(state, task, 1);
}

export function taskNetworksChanged(state: ClusterState, event: EventOf<"TaskNetworksChanged">): void {
  const task = taskOf(state, event.frameworkId, event.taskId);
  const network = assertDefined(task.network, "event for a task without a network", { id: task.id });
  task.network = { ...network, networks: event.networks, isChanged: true };
}

/**
 * Moves both rotations far ahead, past what was assigned after a backup to agents that have yet to report.
 * @param seed makes two restores of one backup continue at different places
 */
export function skipAddresses(network: NetworkState, seed: number): void {
  const { allocation } = network;
  if (allocation === null) return;
  const skip = (range: string, last: string | null, unit: number): string => {
    const { start, size } = cidrOf(range);
    const count = size / unit;
    const position = last === null ? 0 : (ipv4ToNumber(last.replace(/\/.*/, "")) - start) / unit;
    return numberToIpv4(start + unit * (Math.floor(position + count / 4 + (seed % (count / 2))) % count));
  };
  network.allocation = {
    ...allocation,
    lastSubnet: `${skip(allocation.range, allocation.lastSubnet, 2 ** (32 - SUBNET_PREFIX))}/${SUBNET_PREFIX}`,
    lastAddress: skip(allocation.virtualRange, allocation.lastAddress, 1),
  };
}

function allocationOf({ allocation }: NetworkState): NetworkAllocation {
  return assertDefined(allocation ?? undefined, "event for a cluster network without ranges", {});
}

function addressOf({ addresses }: NetworkState, name: string): VirtualAddressRecord {
  return assertDefined(addresses.get(name), "event for an unknown virtual address", { name });
}
