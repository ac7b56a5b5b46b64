// The endpoints of the `kubernetes` Service. Kubernetes' own reconciler assumes that all API servers have the same port,
// but each has an offered one. An EndpointSlice has one port too, so there is a slice for each server.
import { isIPv6 } from "node:net";
import { type Address, formatAddress, parseAddress } from "../../../kernel/address.ts";
import { type KubernetesClient, withQuery } from "../client/client.ts";
import { isLoopback } from "./programs.ts";

const API_VERSION = "discovery.k8s.io/v1";
const SLICES = `/apis/${API_VERSION}/namespaces/default/endpointslices`;
const MANAGED_BY = "endpointslice.kubernetes.io/managed-by";
const MANAGER = "tepui-api-servers";

/** Pods cannot reach a loopback address, so `hostAddress` replaces it. Without one, such a server is omitted. */
export function endpointsForPods(apiServers: readonly string[], hostAddress: string | undefined): string[] {
  return apiServers.flatMap((server) => {
    const { host, port } = split(server);
    if (!isLoopback(host)) return server;
    return hostAddress === undefined ? [] : formatAddress({ host: hostAddress, port });
  });
}

/**
 * Idempotent.
 * @param apiServers `ip:port` of each API server, from `endpointsForPods`
 */
export async function publishApiServers(
  client: KubernetesClient,
  apiServers: readonly string[],
): Promise<void> {
  const slices = apiServers.map(sliceOf);
  await Promise.all(slices.map((slice) => client.apply(slice)));
  const { items } = await client.list(withQuery(SLICES, { labelSelector: `${MANAGED_BY}=${MANAGER}` }));
  for (const { metadata } of items) {
    if (!slices.some((slice) => slice.metadata.name === metadata.name))
      await client.delete(`${SLICES}/${metadata.name}`);
  }
}

/** Idempotent. For the clients that do not read EndpointSlices yet, such as Prometheus with the role `endpoints`. */
export async function publishEndpoints(
  client: KubernetesClient,
  apiServers: readonly string[],
): Promise<void> {
  await client.apply({
    apiVersion: "v1",
    kind: "Endpoints",
    metadata: {
      namespace: "default",
      name: "kubernetes",
      labels: { "endpointslice.kubernetes.io/skip-mirror": "true" },
    },
    subsets: apiServers.map(split).map(({ host, port }) => ({
      addresses: [{ ip: host }],
      ports: [{ name: "https", protocol: "TCP", port }],
    })),
  });
}

function sliceOf(server: string) {
  const { host, port } = split(server);
  return {
    apiVersion: API_VERSION,
    kind: "EndpointSlice",
    metadata: {
      namespace: "default",
      name: `kubernetes-${server.toLowerCase().replaceAll(/[^a-z0-9]/g, "-")}`,
      labels: { "kubernetes.io/service-name": "kubernetes", [MANAGED_BY]: MANAGER },
    },
    addressType: isIPv6(host) ? "IPv6" : "IPv4",
    endpoints: [{ addresses: [host], conditions: { ready: true } }],
    ports: [{ name: "https", protocol: "TCP", port }],
  };
}

function split(server: string): Address {
  const address = parseAddress(server, null);
  if (!address.ok) throw new Error(address.error);
  return address.value;
}
