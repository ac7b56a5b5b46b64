// The role and the default network of the services and jobs in a namespace.
import { namespaceNameOf, type WorkloadPolicy } from "../../../contract/auth/namespaces.ts";
import { CLUSTER_NETWORK } from "../../../contract/cluster-network.ts";
import { absolutePath } from "./paths.ts";
import type { App, ContainerPortMapping, Pod, PortDefinition } from "./types.ts";

export interface Namespaces {
  /** By namespace name. */
  readonly policies: ReadonlyMap<string, WorkloadPolicy>;
  readonly hasClusterNetwork: boolean;
  /** The bridge and the CNI networks that the agents report. */
  readonly localNetworks?: readonly string[] | undefined;
}

export const NO_NAMESPACES: Namespaces = { policies: new Map(), hasClusterNetwork: false };

/** Returns the namespace that contains a path or a role, if any. */
export function namespaceOf(pathOrRole: string, { policies }: Namespaces): string | undefined {
  const name = namespaceNameOf(pathOrRole);
  return policies.has(name) ? name : undefined;
}

/** Returns `role` if the service or job may use it. Otherwise returns its namespace's role, or `*` outside namespaces. */
export function confinedRole(path: string, role: string, namespaces: Namespaces): string {
  const namespace = namespaceOf(path, namespaces);
  return namespaceOf(role, namespaces) === namespace ? role : (namespace ?? "*");
}

/** The master maps the cluster network to the namespace's own network. */
export function defaultNetworkOf({ hasClusterNetwork }: Pick<Namespaces, "hasClusterNetwork">) {
  return hasClusterNetwork
    ? ({ mode: "container", name: CLUSTER_NETWORK } as const)
    : ({ mode: "container/bridge" } as const);
}

/** Moves a container that names no network to the namespace's network, and publishes its ports on the agent. */
export function withNamespaceNetwork(app: App, namespaces: Namespaces): App {
  const { container, networks = [], ipAddress } = app;
  const namesNetwork = networks.length > 0 || (ipAddress ?? container?.docker?.network) !== undefined;
  if (namesNetwork || container?.docker === undefined || namespaceOf(app.id, namespaces) === undefined)
    return app;
  const { portDefinitions, ports, requirePorts = false, ...rest } = app;
  const { portMappings: legacyMappings = [], ...docker } = container.docker;
  const declared = [...(container.portMappings ?? []), ...legacyMappings];
  const definitions = portDefinitions ?? ports?.map((port) => ({ port })) ?? [{ name: "default" }];
  const mappings = declared.length > 0 ? declared : definitions.map((each) => toMapping(each, requirePorts));
  return {
    ...rest,
    networks: [defaultNetworkOf(namespaces)],
    container: { ...container, docker, portMappings: mappings.map(published) },
  };
}

export function withNamespacePodNetwork(pod: Pod, namespaces: Namespaces): Pod {
  const isContainer = pod.containers.some(({ image }) => image !== undefined);
  if (
    (pod.networks ?? []).length > 0 ||
    !isContainer ||
    namespaceOf(absolutePath(pod.id), namespaces) === undefined
  )
    return pod;
  const containers = pod.containers.map(({ endpoints, ...container }) => ({
    ...container,
    ...(endpoints === undefined
      ? {}
      : { endpoints: endpoints.map((each) => published({ containerPort: 0, ...each })) }),
  }));
  return { ...pod, containers, networks: [defaultNetworkOf(namespaces)] };
}

/** A container port of 0 equals the host port, so the task listens on `$PORT0` as it would on the host network. */
function toMapping({ port = 0, ...rest }: PortDefinition, isRequired: boolean): ContainerPortMapping {
  const hostPort = isRequired ? port : 0;
  return { labels: {}, protocol: "tcp", ...rest, containerPort: hostPort, hostPort, servicePort: port };
}

function published<Port extends { readonly hostPort?: number }>(port: Port): Port {
  return { ...port, hostPort: port.hostPort ?? 0 };
}
