// The role and the default network of the services and jobs in a namespace.
import { defaultNetworkOf, type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import { absolutePath } from "../../shared/definitions/paths.ts";
import type { ContainerPortMapping } from "../../shared/definitions/types.ts";
import type { App, Pod, PortDefinition } from "./types.ts";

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
