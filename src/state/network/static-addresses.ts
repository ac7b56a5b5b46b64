// Validates the static addresses of a task. They exist only inside the members' network namespaces, so any number of
// networks can use the same subnet, and the framework keeps the addresses of one network distinct.
import { overlaps, subnetOf } from "../../kernel/cidr.ts";
import type { AgentId } from "../../kernel/ids.ts";
import { CLUSTER_NETWORK } from "../../kernel/network-names.ts";
import { STATIC_ADDRESSES_SINCE } from "../format.ts";
import type { ClusterState } from "../model.ts";
import type { Membership } from "./model.ts";

/** @returns an error message or null */
export function validateStaticAddresses(
  { format, network }: ClusterState,
  agentId: AgentId,
  memberships: readonly Membership[],
): string | null {
  const { range, virtualRange } = network.allocation ?? {};
  for (const { name, address } of memberships) {
    if (address === undefined) continue;
    if (format < STATIC_ADDRESSES_SINCE)
      return "The cluster has a master of an older version: upgrade all masters to use static addresses";
    // Agents have reported one of the two since the same release.
    const { publicKey, encryptionProblem } = network.agents.get(agentId) ?? {};
    if ((publicKey ?? encryptionProblem) === undefined)
      return `Agent ${agentId} does not support static addresses: upgrade and restart it`;
    if (name.split("/").at(-1) === CLUSTER_NETWORK)
      return `The static address ${address} needs a named network instead of '${CLUSTER_NETWORK}'`;
    const taken = [range, virtualRange].find(
      (each) => each !== undefined && overlaps(each, subnetOf(address)),
    );
    if (taken !== undefined)
      return `The subnet of ${address} overlaps with the cluster network's range ${taken}`;
  }
  return null;
}
