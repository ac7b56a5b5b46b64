// A common representation of Marathon's three kinds of ports: port definitions, port mappings and pod endpoints.

import type { ContainerPortMapping, KVLabels, MappedPort, Network } from "../../shared/definitions/types.ts";
import type {
  AppDefinition,
  Endpoint,
  PodContainer,
  PodDefinition,
  PortDefinition,
} from "../definitions/types.ts";

export interface SpecPort extends MappedPort {
  readonly name?: string;
  readonly labels: KVLabels;
  /** 0 for a dynamic port, undefined for no host port. */
  readonly hostPort: number | undefined;
  /** The number in the name of the `PORT_<number>` variable. */
  readonly declared: number;
}

export function isHostNetwork(networks: readonly Network[] = []): boolean {
  return networks.every(({ mode = "container" }) => mode === "host");
}

export function portsOfPod({ containers, networks }: PodDefinition): readonly SpecPort[] {
  return containers.flatMap((container) => portsOfContainer(container, networks));
}

type AppPorts = Pick<AppDefinition, "networks" | "container" | "portDefinitions" | "requirePorts">;

export function portsOfApp(app: AppPorts): readonly SpecPort[] {
  if (isHostNetwork(app.networks))
    return (app.portDefinitions ?? []).map((port) => portOnHost(port, app.requirePorts));
  const isBridge = app.networks.some(({ mode }) => mode === "container/bridge");
  return (app.container?.portMappings ?? []).map((mapping) => mappedPort(mapping, isBridge));
}

/** The ports on which load balancers expose the app. */
export function servicePortsOfApp({ container, portDefinitions = [] }: AppPorts): readonly number[] {
  const mapped = (container?.portMappings ?? []).map(({ servicePort = 0 }) => servicePort);
  return [...portDefinitions.map(({ port = 0 }) => port), ...mapped];
}

/** `port` is the service port. It is also the host port only with `requirePorts`. */
function portOnHost(
  { port = 0, name, protocol, labels = {} }: PortDefinition,
  isRequired: boolean,
): SpecPort {
  return {
    ...(name === undefined ? {} : { name }),
    protocols: protocolsOf(protocol),
    labels,
    hostPort: isRequired ? port : 0,
    containerPort: undefined,
    declared: port,
    networkNames: [],
  };
}

function mappedPort(mapping: ContainerPortMapping, isBridge: boolean): SpecPort {
  const { containerPort, hostPort, name, protocol, labels = {}, networkNames = [] } = mapping;
  return {
    ...(name === undefined ? {} : { name }),
    protocols: protocolsOf(protocol),
    labels,
    hostPort: hostPort ?? (isBridge ? 0 : undefined),
    containerPort,
    declared: containerPort,
    networkNames,
  };
}

export function portsOfContainer(
  { endpoints = [] }: PodContainer,
  networks: readonly Network[] | undefined,
): readonly SpecPort[] {
  return endpoints.map((endpoint) => endpointPort(endpoint, isHostNetwork(networks)));
}

function endpointPort(endpoint: Endpoint, onHost: boolean): SpecPort {
  const { name, containerPort, hostPort, protocol = [], labels = {}, networkNames = [] } = endpoint;
  return {
    name,
    protocols: protocol.length === 0 ? ["tcp"] : protocol,
    labels,
    hostPort: onHost ? (hostPort ?? 0) : hostPort,
    containerPort: onHost ? undefined : (containerPort ?? 0),
    declared: containerPort ?? 0,
    networkNames,
  };
}

function protocolsOf(protocol = "tcp"): readonly string[] {
  return protocol.split(",").map((name) => name.trim());
}
