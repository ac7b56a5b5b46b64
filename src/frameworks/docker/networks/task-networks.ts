// Turns a container's endpoints into the networks of its task.
import {
  ADDRESS_LABEL,
  ALIAS_LABEL,
  CLUSTER_NETWORK,
  INTERNAL_LABEL,
  isDnsName,
  LINK_LABEL,
  type NetworkMembership,
} from "../../../contract/cluster-network.ts";
import type { NetworkInfo } from "../../../contract/types.ts";
import type { Container, Endpoint } from "../model.ts";
import { isBuiltIn } from "./model.ts";
import { prefixLengthOf } from "./subnets.ts";

type Member = Pick<Container, "id" | "name" | "definition" | "endpoints">;

/** A container's only alias on the default bridge, where its name must not resolve. */
export function linkTargetOf(containerId: string): string {
  return `link-${containerId.slice(0, 24)}`;
}

/** The names of a container on a user-defined network, in Docker's order. */
export function dnsNamesOf({ id, name, definition }: Member, { settings }: Endpoint): readonly string[] {
  const names = [name, ...(settings.Aliases ?? []), id.slice(0, 12), definition.config.Hostname];
  return [...new Set(names)].filter((each) => each !== "");
}

export function membershipsOf(container: Member): readonly NetworkMembership[] {
  return container.endpoints.map((endpoint) => {
    const { taskNetwork, links, isInternal, subnet, address } = endpoint;
    const names = isBuiltIn(endpoint) ? [linkTargetOf(container.id)] : dnsNamesOf(container, endpoint);
    return {
      name: taskNetwork === "bridge" ? CLUSTER_NETWORK : taskNetwork,
      aliases: [...new Set(names.filter(isDnsName).map((name) => name.toLowerCase()))],
      ...(links === undefined ? {} : { links }),
      ...(isInternal === undefined ? {} : { isInternal }),
      ...(subnet && address ? { address: `${address}/${prefixLengthOf(subnet)}` } : {}),
    };
  });
}

/** The value of `DockerInfo.network` and `ContainerInfo.network_infos`. */
export function taskNetworkFields(container: Member): {
  readonly network: "HOST" | "NONE" | "BRIDGE" | "USER";
  readonly network_infos: readonly NetworkInfo[];
} {
  const [first, second] = container.endpoints;
  if (first === undefined || first.name === "none" || container.definition.config.NetworkDisabled)
    return { network: "NONE", network_infos: [] };
  if (first.name === "host") return { network: "HOST", network_infos: [] };
  if (first.taskNetwork === "bridge" && second === undefined) return { network: "BRIDGE", network_infos: [] };
  return { network: "USER", network_infos: membershipsOf(container).map(networkInfoOf) };
}

function networkInfoOf({ name, aliases, links = [], isInternal, address }: NetworkMembership): NetworkInfo {
  const labels = [
    ...aliases.map((value) => ({ key: ALIAS_LABEL, value })),
    ...links.map((value) => ({ key: LINK_LABEL, value })),
    ...(isInternal ? [{ key: INTERNAL_LABEL, value: "true" }] : []),
    ...(address === undefined ? [] : [{ key: ADDRESS_LABEL, value: address }]),
  ];
  return { name, labels: { labels } };
}
