// Checks a new Kubernetes cluster against the existing ones and the cluster network.
import { limitMessage } from "../../../contract/auth/namespaces.ts";
import type { NetworkListing } from "../../../contract/network-listing.ts";
import { overlaps } from "../../../kernel/cidr.ts";
import type { ClusterSpec } from "../model.ts";
import { KUBERNETES_CLUSTERS_MAX } from "./limits.ts";

export function findConflict(
  { name, role, serviceRange }: ClusterSpec,
  others: readonly ClusterSpec[],
  { range, virtualRange }: Partial<NetworkListing>,
  namespaceMax = Number.POSITIVE_INFINITY,
): string | undefined {
  if (others.some((other) => other.name === name)) return `Kubernetes '${name}' already exists`;
  if (others.filter((other) => other.role === role).length >= namespaceMax)
    return limitMessage(role, "kubernetes", namespaceMax, "Delete a Kubernetes cluster");
  if (others.length >= KUBERNETES_CLUSTERS_MAX)
    return `There are already ${KUBERNETES_CLUSTERS_MAX} Kubernetes clusters (KUBERNETES_CLUSTERS_MAX)`;
  if (typeof range !== "string")
    return "Kubernetes needs the cluster network, which is off; see --cluster-network of tepui master";
  const used = [
    ["the cluster network", range],
    ["the virtual addresses", virtualRange],
    ...others.map((other) => ["the service range of another Kubernetes", other.serviceRange]),
  ];
  const [user, taken] =
    used.find(([, each]) => typeof each === "string" && overlaps(serviceRange, each)) ?? [];
  return user ? `The service range ${serviceRange} overlaps with ${user} (${taken})` : undefined;
}
