// The role and the default network of the services and jobs in a namespace.
import { defaultNetworkOf, type Namespaces, namespaceOf } from "../../shared/definitions/namespaces.ts";
import { absolutePath } from "../../shared/definitions/paths.ts";
import type { ContainerPortMapping } from "../../shared/definitions/types.ts";
import type { App, Pod, PortDefinition } from "./types.ts";

/** Moves a container that names no network to the namespace's network. */
export function withNamespaceNetwork(app: App, namespaces: Namespaces): App {
  const { container, networks = [], ipAddress } = app;
  const namesNetwork = networks.length > 0 || (ipAddress ?? container?.docker?.network) !== undefined;
  if (namesNetwork || container?.docker === undefined || namespaceOf(app.id, namespaces) === undefined)
    return app;
  const { portDefinitions, ports, requirePorts = false, ...rest } = app;
  const { portMappings: legacyMappings = [], ...docker } = container.docker;
  const declared = [...(container.portMappings ?? []), ...legacyMappings];
  const isPrivate = keepsPortsPrivate(app.id, namespaces);
  const implicit = isPrivate && !usesDefaultPort(app) ? [] : [{ name: "default" }];
  const definitions = portDefinitions ?? ports?.map((port) => ({ port })) ?? implicit;
  const mappings = declared.length > 0 ? declared : definitions.map((each) => toMapping(each, requirePorts));
  return {
    ...rest,
    networks: [defaultNetworkOf(namespaces)],
    container: { ...container, docker, portMappings: mappings.map((each) => published(each, isPrivate)) },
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
  const isPrivate = keepsPortsPrivate(absolutePath(pod.id), namespaces);
  const containers = pod.containers.map(({ endpoints, ...container }) => ({
    ...container,
    ...(endpoints === undefined
      ? {}
      : { endpoints: endpoints.map((each) => published({ containerPort: 0, ...each }, isPrivate)) }),
  }));
  return { ...pod, containers, networks: [defaultNetworkOf(namespaces)] };
}

/** A container port of 0 equals the host port, so the task listens on `$PORT0` as it would on the host network. */
function toMapping({ port = 0, ...rest }: PortDefinition, isRequired: boolean): ContainerPortMapping {
  const hostPort = isRequired ? port : 0;
  return { labels: {}, protocol: "tcp", ...rest, containerPort: hostPort, hostPort, servicePort: port };
}

/** Clients may rely on the published ports of a namespace that is older than the limit `published-ports`. */
function keepsPortsPrivate(id: string, namespaces: Namespaces): boolean {
  const policy = namespaces.policies.get(namespaceOf(id, namespaces) ?? "");
  return namespaces.hasClusterNetwork && policy?.max?.publishedPorts !== undefined;
}

/** Whether an app that declares no port refers to the one that Marathon would give it. */
function usesDefaultPort({
  cmd,
  args,
  env,
  labels = {},
  healthChecks = [],
  readinessChecks = [],
}: Partial<App>): boolean {
  return (
    /\$\{?PORT(0|S|_DEFAULT)?\b/.test(JSON.stringify([cmd, args, env, healthChecks])) ||
    healthChecks.some(({ protocol, port }) => protocol !== "COMMAND" && port === undefined) ||
    readinessChecks.length > 0 ||
    Object.keys(labels).some((label) => /^(traefik\.|prometheus\.io|TEPUI_INGRESS)/.test(label))
  );
}

/** A container port of 0 stands for the host port, so it needs one. */
function published<Port extends { readonly hostPort?: number; readonly containerPort?: number }>(
  port: Port,
  isPrivate: boolean,
): Port {
  return isPrivate && (port.containerPort ?? 0) > 0 ? port : { ...port, hostPort: port.hostPort ?? 0 };
}

/** The fields for which `connected` has a host port that `app` did not ask for. */
export function implicitlyPublished(app: Partial<App>, connected: Partial<App>): readonly string[] {
  if (connected.container === app.container || (app.portDefinitions ?? app.ports) !== undefined) return [];
  const declared = [...(app.container?.portMappings ?? []), ...(app.container?.docker?.portMappings ?? [])];
  const mappings = connected.container?.portMappings ?? [];
  if (declared.length === 0) return mappings.length > 0 && usesDefaultPort(app) ? ["portMappings"] : [];
  return declared.flatMap(({ hostPort }, at) =>
    hostPort === undefined && mappings[at]?.hostPort !== undefined ? `portMappings(${at})` : [],
  );
}
