// Converts a ContainerInfo of type MESOS or DOCKER to a network spec.
import type {
  ContainerInfo,
  ContainerInfoDockerInfo,
  NetworkInfo,
  NetworkInfoPortMapping,
  Resource,
} from "../types.ts";
import type { NetworkRequest, NetworkSpec } from "./network-types.ts";

/** Reserved names that do not refer to a configured CNI network. */
export const HOST = "host";
export const NONE = "none";
/** The default bridge, unless a CNI network of this name is configured. */
export const BRIDGE = "bridge";

/** `container:TASK` in Docker's parameter `net` shares the network of that task. */
export const SHARED_PREFIX = "container:";

/** The id of the task whose network the container requests, if any. */
export function networkTaskOf(container: ContainerInfo | undefined): string | undefined {
  const name = container?.type === "DOCKER" ? dockerName(container.docker, undefined) : null;
  return name?.startsWith(SHARED_PREFIX) ? name.slice(SHARED_PREFIX.length) : undefined;
}

export interface ParsedNetworkSpec {
  /** Absent for the host network. */
  readonly network?: NetworkSpec;
  /** Unsupported features, phrased to follow "does not support: ". */
  readonly unsupported: readonly string[];
}

/**
 * @param resources of the task and its executor; null to skip the check that they include the host ports
 * @param mayShare the container is that of a task without an executor, which may share another task's network
 */
export function parseNetworkSpec(
  container: ContainerInfo | undefined,
  resources: readonly Resource[] | null,
  mayShare = false,
): ParsedNetworkSpec {
  if (container === undefined) return { unsupported: [] };
  if (mayShare && networkTaskOf(container) !== undefined)
    return {
      network: { networks: [] },
      unsupported: container.docker?.port_mappings?.length ? [NO_PORTS] : [],
    };
  const { networks, unsupported } =
    container.type === "DOCKER" ? dockerNetworks(container, resources) : mesosNetworks(container);
  const { hostname = "" } = container;
  const all = [...unsupported, ...(networks ?? []).flatMap(validatePortMappings)];
  if (networks === null || all.length > 0) return { unsupported: all };
  return { network: { networks, ...(hostname === "" ? {} : { hostname }) }, unsupported: [] };
}

interface ParsedNetworks {
  /** Null for the host network. */
  readonly networks: readonly NetworkRequest[] | null;
  readonly unsupported: readonly string[];
}

/** An entry without a name means the host network, which is used only if there is no other entry. */
function mesosNetworks({ network_infos = [] }: ContainerInfo): ParsedNetworks {
  const named = network_infos.filter(({ name = "" }) => name !== "" && name !== HOST);
  const networks = named.filter(({ name }) => name !== NONE).map((info) => ({ name: info.name ?? "", info }));
  const names = networks.map(({ name }) => name);
  const duplicate = names.find((name, i) => names.indexOf(name) < i);
  const onHost = network_infos.some((info) => !named.includes(info) && hasPorts(info));
  const unsupported = [
    ...(duplicate === undefined ? [] : [`joining the network "${duplicate}" twice`]),
    ...(networks.length > 0 && names.length < named.length
      ? ['the network "none" together with other networks']
      : []),
    ...(onHost || named.some((info) => info.name === NONE && hasPorts(info)) ? [NO_PORTS] : []),
  ];
  return { networks: named.length === 0 ? null : networks, unsupported };
}

const NO_PORTS = "port mappings without a bridge or named network";

/** As in Mesos' Docker containerizer, host ports must be in the task's resources. They belong to the first network. */
function dockerNetworks(container: ContainerInfo, resources: readonly Resource[] | null): ParsedNetworks {
  const { docker, network_infos: [networkInfo, ...others] = [] } = container;
  const name = dockerName(docker, networkInfo);
  const ports = docker?.port_mappings ?? [];
  if (name === null)
    return { networks: null, unsupported: ["DockerInfo.network USER without a name in network_infos"] };
  if (name.startsWith(SHARED_PREFIX))
    return { networks: null, unsupported: [`DockerInfo.parameters "net" with "${name}"`] };
  if (name === HOST || name === NONE) {
    return { networks: name === HOST ? null : [], unsupported: ports.length > 0 ? [NO_PORTS] : [] };
  }
  const info = { ...networkInfo, ...(ports.length > 0 ? { port_mappings: ports } : {}) };
  const missing =
    resources === null ? [] : ports.filter(({ host_port }) => !isPortInResources(host_port, resources));
  const unsupported = missing.map(
    ({ host_port }) =>
      `port ${host_port} in DockerInfo.port_mappings: it is not included in the task's resources`,
  );
  if (name === BRIDGE) return { networks: [{ name, info, docker: "BRIDGE" }], unsupported };
  const further = others.flatMap((other) =>
    other.name === undefined || ["", HOST, NONE, name].includes(other.name)
      ? []
      : [{ name: other.name, info: other }],
  );
  return { networks: [{ name, info }, ...further].map((each) => ({ ...each, docker: "USER" })), unsupported };
}

function dockerName(
  docker: ContainerInfoDockerInfo | undefined,
  networkInfo: NetworkInfo | undefined,
): string | null {
  const parameter = docker?.parameters?.find(({ key }) => isNetworkParameter(key))?.value.trim();
  if (parameter !== undefined && parameter !== "") return parameter === "default" ? BRIDGE : parameter;
  const network = docker?.network ?? "HOST";
  if (network !== "USER") return network.toLowerCase();
  return networkInfo?.name === undefined || networkInfo.name === "" ? null : networkInfo.name;
}

/** Whether a key in DockerInfo.parameters selects the network. */
export function isNetworkParameter(key: string): boolean {
  return key.trim() === "net" || key.trim() === "network";
}

export function isPortInResources(port: number, resources: readonly Resource[]): boolean {
  return resources.some(
    ({ name, ranges }) =>
      name === "ports" &&
      (ranges?.range ?? []).some(({ begin, end }) => port >= Number(begin) && port <= Number(end)),
  );
}

export function hasPorts({ port_mappings = [] }: NetworkInfo): boolean {
  return port_mappings.length > 0;
}

function validatePortMappings({ info }: NetworkRequest): readonly string[] {
  return (info.port_mappings ?? []).flatMap((mapping) => {
    const isPort = (port: number) => Number.isInteger(port) && port <= 65_535;
    const isValid = isPort(mapping.host_port) && isPort(mapping.container_port) && mapping.container_port > 0;
    const protocols = protocolsOf(mapping);
    const unknownProtocol = protocols.find((protocol) => !PROTOCOLS.has(protocol));
    if (!isValid) return [`the port mapping ${mapping.host_port}:${mapping.container_port}`];
    return unknownProtocol === undefined ? [] : [`the protocol "${unknownProtocol}" of a port mapping`];
  });
}

const PROTOCOLS: ReadonlySet<string> = new Set(["tcp", "udp", "sctp"]);

/** Marathon uses `udp,tcp` for both protocols. */
export function protocolsOf({ protocol = "" }: NetworkInfoPortMapping): readonly string[] {
  const protocols = protocol
    .toLowerCase()
    .split(",")
    .map((word) => word.trim())
    .filter((word) => word !== "");
  return protocols.length === 0 ? ["tcp"] : protocols;
}
