// Adds a joined network to a container spec, and lets a nested container share its parent's network.

import type { JoinedNetwork, NetworkSpec } from "../../contract/container-options/network-types.ts";
import type { ContainerSpec } from "../runtime.ts";

export function withNetwork(spec: ContainerSpec, joined: JoinedNetwork): ContainerSpec {
  const address = joined.networks[0]?.ip_addresses?.[0]?.ip_address;
  const variables = address === undefined ? {} : { MESOS_CONTAINER_IP: address };
  return { ...spec, joined, environment: { ...variables, ...spec.environment } };
}

/** The network spec with which another container shares this container's network. */
export function sharedNetwork({ id, network }: ContainerSpec): NetworkSpec | undefined {
  return network === undefined ? undefined : { ...network, owner: network.owner ?? id };
}
