// Builds DiscoveryInfo for DNS and load balancers: the task's name, and its ports with their names, protocols and
// labels.
import type { DiscoveryInfo, Port } from "../../../../contract/types.ts";
import { hostNameOf } from "../../../shared/definitions/paths.ts";
import type { KVLabels, Network, PathId } from "../../../shared/definitions/types.ts";
import { labelsOf } from "../../../shared/tasks/labels.ts";
import { isHostNetwork, type SpecPort } from "../spec-ports.ts";

/** @param hostPorts parallel to `ports`, with 0 for a port that has no host port */
export function discoveryOf(
  id: PathId,
  networks: readonly Network[] | undefined,
  ports: readonly SpecPort[],
  hostPorts: readonly number[],
): DiscoveryInfo {
  const all = ports.flatMap((port, at) => portsOf(port, hostPorts[at] ?? 0, networks ?? []));
  return { visibility: "FRAMEWORK", name: hostNameOf(id), ports: { ports: all } };
}

function portsOf(port: SpecPort, hostPort: number, networks: readonly Network[]): readonly Port[] {
  const { name, protocols, labels, containerPort = 0 } = port;
  const scopes = isHostNetwork(networks)
    ? [{}]
    : hostPort > 0
      ? [{ "network-scope": "host" }]
      : scopesOf(port, networks);
  return protocols.flatMap((protocol) =>
    scopes.map((scope) => ({
      number: hostPort > 0 ? hostPort : containerPort,
      ...(name === undefined ? {} : { name }),
      protocol,
      ...labelsOf({ ...labels, ...scope }),
    })),
  );
}

/** Scope labels for a port that is reachable only on container networks. */
function scopesOf({ networkNames }: SpecPort, networks: readonly Network[]): readonly KVLabels[] {
  const names = networkNames.length > 0 ? networkNames : networks.flatMap(({ name }) => name ?? []);
  return names.map((name) => ({ "network-scope": "container", "network-name": name }));
}
