// Converts a ContainerInfo of type MESOS or DOCKER to a network spec.
import type {
  ContainerInfo,
  ContainerInfoDockerInfo,
  NetworkInfo,
  NetworkInfoPortMapping,
  Resource,
} from "../../contract/types.ts";
import type { NetworkWish, NetworkWishes } from "./types.ts";

/** Reserved names that do not refer to a configured CNI network. */
export const HOST = "host";
export const NONE = "none";
/** The default bridge, unless a CNI network of this name is configured. */
export const BRIDGE = "bridge";

export interface NetworkAsked {
  /** Absent for the host network. */
  readonly network?: NetworkWishes;
  /** Unsupported features, phrased to follow "does not support: ". */
  readonly faults: readonly string[];
}

/** @param resources of the task and its executor; null to skip the check that they include the host ports */
export function networkAsked(
  container: ContainerInfo | undefined,
  resources: readonly Resource[] | null,
): NetworkAsked {
  if (container === undefined) return { faults: [] };
  const { networks, faults } =
    container.type === "DOCKER" ? dockerNetworks(container, resources) : mesosNetworks(container);
  const { hostname = "" } = container;
  const all = [...faults, ...(networks ?? []).flatMap(portFaults)];
  if (networks === null || all.length > 0) return { faults: all };
  return { network: { networks, ...(hostname === "" ? {} : { hostname }) }, faults: [] };
}

interface Reading {
  /** Null for the host network. */
  readonly networks: readonly NetworkWish[] | null;
  readonly faults: readonly string[];
}

/** An entry without a name means the host network, which is used only if there is no other entry. */
function mesosNetworks({ network_infos = [] }: ContainerInfo): Reading {
  const named = network_infos.filter(({ name = "" }) => name !== "" && name !== HOST);
  const networks = named.filter(({ name }) => name !== NONE).map((info) => ({ name: info.name ?? "", info }));
  const names = networks.map(({ name }) => name);
  const twice = names.find((name, i) => names.indexOf(name) < i);
  const onHost = network_infos.some((info) => !named.includes(info) && hasPorts(info));
  const faults = [
    ...(twice === undefined ? [] : [`joining the network "${twice}" twice`]),
    ...(networks.length > 0 && names.length < named.length
      ? ['the network "none" together with other networks']
      : []),
    ...(onHost || named.some((info) => info.name === NONE && hasPorts(info)) ? [NO_PORTS] : []),
  ];
  return { networks: named.length === 0 ? null : networks, faults };
}

const NO_PORTS = "port mappings without a bridge or named network";

/** Follows Mesos' Docker containerizer: a single network, and host ports must be in the task's resources. */
function dockerNetworks(container: ContainerInfo, resources: readonly Resource[] | null): Reading {
  const { docker, network_infos: [given] = [] } = container;
  const name = dockerName(docker, given);
  const ports = docker?.port_mappings ?? [];
  if (name === null)
    return { networks: null, faults: ["DockerInfo.network USER without a name in network_infos"] };
  if (name.startsWith("container:"))
    return { networks: null, faults: [`DockerInfo.parameters "net" with "${name}"`] };
  if (name === HOST || name === NONE) {
    return { networks: name === HOST ? null : [], faults: ports.length > 0 ? [NO_PORTS] : [] };
  }
  const info = { ...given, ...(ports.length > 0 ? { port_mappings: ports } : {}) };
  const missing = resources === null ? [] : ports.filter(({ host_port }) => !isAmong(host_port, resources));
  const faults = missing.map(
    ({ host_port }) =>
      `port ${host_port} in DockerInfo.port_mappings: it is not included in the task's resources`,
  );
  return { networks: [{ name, info, docker: name === BRIDGE ? "BRIDGE" : "USER" }], faults };
}

function dockerName(
  docker: ContainerInfoDockerInfo | undefined,
  given: NetworkInfo | undefined,
): string | null {
  const parameter = docker?.parameters?.find(({ key }) => isNetworkParameter(key))?.value.trim();
  if (parameter !== undefined && parameter !== "") return parameter === "default" ? BRIDGE : parameter;
  const network = docker?.network ?? "HOST";
  if (network !== "USER") return network.toLowerCase();
  return given?.name === undefined || given.name === "" ? null : given.name;
}

/** Whether a key in DockerInfo.parameters selects the network. */
export function isNetworkParameter(key: string): boolean {
  return key.trim() === "net" || key.trim() === "network";
}

function isAmong(port: number, resources: readonly Resource[]): boolean {
  return resources.some(
    ({ name, ranges }) =>
      name === "ports" &&
      (ranges?.range ?? []).some(({ begin, end }) => port >= Number(begin) && port <= Number(end)),
  );
}

export function hasPorts({ port_mappings = [] }: NetworkInfo): boolean {
  return port_mappings.length > 0;
}

function portFaults({ info }: NetworkWish): readonly string[] {
  return (info.port_mappings ?? []).flatMap((mapping) => {
    const isPort = (port: number) => Number.isInteger(port) && port <= 65_535;
    const isRight = isPort(mapping.host_port) && isPort(mapping.container_port) && mapping.container_port > 0;
    const protocols = protocolsOf(mapping);
    const strange = protocols.find((protocol) => !PROTOCOLS.has(protocol));
    if (!isRight) return [`the port mapping ${mapping.host_port}:${mapping.container_port}`];
    return strange === undefined ? [] : [`the protocol "${strange}" of a port mapping`];
  });
}

const PROTOCOLS: ReadonlySet<string> = new Set(["tcp", "udp", "sctp"]);

/** Marathon uses `udp,tcp` for both protocols. */
export function protocolsOf({ protocol = "" }: NetworkInfoPortMapping): readonly string[] {
  const words = protocol
    .toLowerCase()
    .split(",")
    .map((word) => word.trim())
    .filter((word) => word !== "");
  return words.length === 0 ? ["tcp"] : words;
}
