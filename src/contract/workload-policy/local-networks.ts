// The bridge and CNI networks do not isolate namespaces, so on a cluster with a cluster network they need the rule
// host-network. The agent enforces this; frameworks check it to report it early.
import { CLUSTER_NETWORK } from "../cluster-network.ts";
import { BRIDGE, parseNetworkSpec } from "../container-options/network-spec.ts";
import type { ContainerInfo } from "../types.ts";
import { type NamespacePolicy, type PolicyViolation, violation } from "./violation.ts";

/** @param localNetworks the names of the agents' CNI networks */
export function checkLocalNetworks(
  { name, policy }: NamespacePolicy,
  container: ContainerInfo | undefined,
  localNetworks: readonly string[] = [],
): PolicyViolation | null {
  const local = parseNetworkSpec(container, null).network?.networks.find(
    (each) => each.name === BRIDGE || localNetworks.includes(each.name),
  );
  if (policy.hostNetwork || local === undefined) return null;
  const what = `the network '${local.name}', which does not isolate namespaces`;
  return violation(name, { rule: "host-network", what, remedy: `Use the network ${CLUSTER_NETWORK}` });
}
