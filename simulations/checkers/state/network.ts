// The invariants of the cluster network.

import { assert } from "../../../src/kernel/assert.ts";
import { overlaps } from "../../../src/kernel/cidr.ts";
import { prefixOf } from "../../../src/kernel/namespaced-names.ts";
import { CLUSTER_NETWORK } from "../../../src/kernel/network-names.ts";
import type { ClusterState } from "../../../src/state/model.ts";
import { NAMED_NETWORKS_MAX, VIRTUAL_ADDRESSES_MAX } from "../../../src/state/network/limits.ts";
import { type NetworkState, virtualAddressNames } from "../../../src/state/network/model.ts";
import { attachedTasks } from "../../../src/state/network/usage.ts";

export function checkNetwork(state: ClusterState): void {
  assert(state.network.networks.size <= NAMED_NETWORKS_MAX, "too many named networks");
  checkSubnets(state);
  checkVirtualAddresses(state.network);
  checkTasks(state);
}

function checkSubnets({ network: { allocation, agents }, agents: registered }: ClusterState): void {
  const subnets = new Set<string>();
  for (const { id, subnet } of agents.values()) {
    assert(registered.has(id), "a removed agent has a subnet", { id });
    assert(allocation !== null && overlaps(allocation.range, subnet), "a subnet is out of range", { subnet });
    assert(!subnets.has(subnet), "two agents have the same subnet", { subnet });
    subnets.add(subnet);
  }
}

function checkVirtualAddresses({ allocation, addresses, namesByAddress }: NetworkState): void {
  assert(addresses.size <= VIRTUAL_ADDRESSES_MAX, "too many virtual addresses");
  assert(addresses.size === namesByAddress.size, "two names have the same virtual address");
  for (const { name, address } of addresses.values()) {
    assert(namesByAddress.get(address) === name, "the index of virtual addresses is wrong", { name });
    const isInRange = allocation !== null && (name === address || overlaps(allocation.virtualRange, address));
    assert(isInRange, "a virtual address is out of range", { name });
  }
}

function checkTasks(state: ClusterState): void {
  const { agents, addresses, networks } = state.network;
  for (const [{ id, agentId }, network] of attachedTasks(state)) {
    assert(network.networks.length === 0 || agents.has(agentId), "a member's agent has no subnet", { id });
    for (const { name } of network.networks) {
      const isImplicit =
        network.namespace === undefined ? name === CLUSTER_NETWORK : prefixOf(name) === network.namespace;
      assert(isImplicit || networks.has(name), "a task is on a deleted network", { id, name });
      assert([network.namespace, ""].includes(prefixOf(name)), "a task is on another namespace's network", {
        id,
        name,
      });
    }
    for (const name of virtualAddressNames(network))
      assert(addresses.has(name), "a task backs a released virtual address", { id, name });
  }
}
