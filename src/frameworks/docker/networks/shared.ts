// The network mode `container:NAME`, which Compose's `network_mode: service:NAME` becomes.
import { SHARED_PREFIX } from "../../../contract/container-options/network-spec.ts";
import type { ContainerConfig, HostConfig } from "../containers/api-types.ts";
import type { Containers } from "../engine.ts";
import { EngineError, invalid } from "../http/errors.ts";
import type { Container, ContainerDefinition } from "../model.ts";

export const SHARED_NETWORK_CONFLICT =
  "container sharing network namespace with another container or host cannot be connected to any other network";

/** Resolves the mode, if the definition has it. @param given the request's Config, without the image's */
export function withSharedNetwork(
  containers: Containers,
  namespace: string,
  definition: ContainerDefinition,
  given: Partial<ContainerConfig>,
): ContainerDefinition {
  const { hostConfig, config } = definition;
  if (!hostConfig.NetworkMode.startsWith(SHARED_PREFIX)) return definition;
  const conflict = conflictOf(given, hostConfig);
  if (conflict !== undefined) throw invalid(`conflicting options: ${conflict}`);
  const other = findReferenced(containers, namespace, hostConfig.NetworkMode.slice(SHARED_PREFIX.length));
  if (other.definition.hostConfig.NetworkMode === "host")
    throw invalid(`the container ${other.name} has no network of its own: use the network mode host`);
  return {
    ...definition,
    config: { ...config, Hostname: other.definition.config.Hostname },
    hostConfig: { ...hostConfig, NetworkMode: SHARED_PREFIX + other.id },
    networkContainerId: other.id,
  };
}

function conflictOf(
  { Hostname, ExposedPorts }: Partial<ContainerConfig>,
  host: HostConfig,
): string | undefined {
  if (Hostname) return "hostname and the network mode";
  if (host.Links?.length)
    return "container type network can't be used with links. This would result in undefined behavior";
  if (host.Dns?.length) return "dns and the network mode";
  if (host.ExtraHosts?.length) return "custom host-to-IP mapping and the network mode";
  if (host.PublishAllPorts || Object.keys(host.PortBindings ?? {}).length > 0)
    return "port publishing and the container type network mode";
  return Object.keys(ExposedPorts ?? {}).length > 0
    ? "port exposing and the container type network mode"
    : undefined;
}

/** Finds a container that a create request names. */
export function findReferenced(containers: Containers, namespace: string, reference: string): Container {
  try {
    return containers.find(namespace, reference);
  } catch (error) {
    // Clients take a 404 for a missing image.
    throw error instanceof EngineError ? invalid(error.message) : error;
  }
}
