// Builds ContainerInfo: image, networks and port mappings, volumes, Linux options and TTY.

import { namedVolume, parameterVolume } from "../../../contract/named-volumes.ts";
import type {
  ContainerInfo,
  ContainerInfoDockerInfo,
  Image as MesosImage,
  LinuxInfo as MesosLinuxInfo,
  NetworkInfo,
  NetworkInfoPortMapping,
  Volume,
} from "../../../contract/types.ts";
import { driverOf, scopedVolumes, toVolumeRequest } from "../definitions/named-volumes.ts";
import type {
  AppVolume,
  DockerContainer,
  DockerParameter,
  DockerPullConfig,
  LinuxInfo,
  MappedPort,
  Network,
  TaskDefinition,
} from "../definitions/types.ts";
import { configVolumesOf } from "./config-files.ts";
import { labelsOf } from "./labels.ts";
import { omitUndefined } from "./omit-undefined.ts";
import type { SecretOf } from "./secrets.ts";

/** Name of the agent's default bridge network. */
const BRIDGE = "bridge";

export interface PublishedPorts {
  readonly ports: readonly MappedPort[];
  /** 0 for a port that has no host port. */
  readonly hostPorts: readonly number[];
}

/** Returns undefined if the task needs no container settings. */
export function containerInfoOf(
  definition: TaskDefinition,
  taskId: string,
  published: PublishedPorts,
  secretOf: SecretOf,
  configStore?: string,
): ContainerInfo | undefined {
  const { container, networks, tty } = definition;
  const volumes = [
    ...(container?.volumes ?? []).flatMap((volume) => volumeOf(volume, secretOf)),
    ...scopedVolumes(definition.id, container).map(namedVolume),
    ...configVolumesOf(definition.configs, configStore),
  ];
  const common = {
    ...(volumes.length === 0 ? {} : { volumes }),
    ...linuxInfoOf(container?.linuxInfo),
    ...(tty === true ? { tty_info: {} } : {}),
  };
  const docker = container?.docker;
  if (container?.type === "DOCKER" && docker !== undefined) {
    const network_infos = networks.flatMap(({ name, labels }) =>
      name === undefined ? [] : { name, ...labelsOf(labels) },
    );
    const info = dockerInfo(docker, networks, taskId, published);
    return {
      type: "DOCKER",
      docker: info,
      ...common,
      ...(network_infos.length === 0 ? {} : { network_infos }),
    };
  }
  const image =
    docker === undefined
      ? undefined
      : imageOf(docker.image, docker.pullConfig, docker.forcePullImage, secretOf);
  const info = {
    ...(image === undefined ? {} : { mesos: { image } }),
    ...common,
    ...networkInfosOf(networks, published),
  };
  return Object.keys(info).length === 0 ? undefined : { type: "MESOS", ...info };
}

export function imageOf(
  name: string,
  pullConfig: DockerPullConfig | undefined,
  isForced: boolean | undefined,
  secretOf: SecretOf,
): MesosImage {
  const config = pullConfig === undefined ? {} : { config: secretOf(pullConfig.secret) };
  const cached = isForced === undefined ? {} : { cached: !isForced };
  return { type: "DOCKER", docker: { name, ...config }, ...cached };
}

function dockerInfo(
  docker: DockerContainer,
  networks: readonly Network[],
  taskId: string,
  published: PublishedPorts,
): ContainerInfoDockerInfo {
  const { image, privileged, forcePullImage, parameters = [] } = docker;
  const mappings = mappingsOf(published);
  const modes = { host: "HOST", "container/bridge": "BRIDGE", container: "USER" } as const;
  const [network] = networks;
  return {
    image,
    network: network === undefined ? "HOST" : modes[network.mode ?? "container"],
    ...(mappings.length === 0 ? {} : { port_mappings: mappings }),
    ...omitUndefined({ privileged, force_pull_image: forcePullImage }),
    parameters: [...parameters.filter(isPassedOn), { key: "label", value: `MESOS_TASK_ID=${taskId}` }],
  };
}

/**
 * Named volumes are passed as volumes, under their scoped names. The default volume driver is dropped because it would turn
 * relative host paths into names.
 */
function isPassedOn(parameter: DockerParameter): boolean {
  const isLocalDriver = /^\s*-*volume-driver\s*$/i.test(parameter.key) && parameter.value.trim() === "local";
  return !isLocalDriver && parameterVolume(parameter) === null;
}

/** Returns no field for the host network. */
export function networkInfosOf(
  networks: readonly Network[],
  published: PublishedPorts,
): { readonly network_infos?: readonly NetworkInfo[] } {
  const containerNetworks = networks.filter(({ mode }) => mode !== "host");
  if (containerNetworks.length === 0) return {};
  return {
    network_infos: containerNetworks.map(({ mode, name = BRIDGE, labels }) => {
      const isBridge = mode === "container/bridge";
      const mappings = mappingsOf(published, isBridge ? undefined : name);
      return {
        name: isBridge ? BRIDGE : name,
        ...labelsOf(labels),
        ...(mappings.length === 0 ? {} : { port_mappings: mappings }),
      };
    }),
  };
}

/**
 * Returns one mapping per port and protocol.
 * @param network include only the ports that are mapped on this network
 */
function mappingsOf(
  { ports, hostPorts }: PublishedPorts,
  network?: string,
): readonly NetworkInfoPortMapping[] {
  return ports.flatMap(({ containerPort, protocols, networkNames }, at) => {
    const host_port = hostPorts[at] ?? 0;
    const isOnNetwork = network === undefined || networkNames.length === 0 || networkNames.includes(network);
    if (containerPort === undefined || host_port === 0 || !isOnNetwork) return [];
    // A container port of 0 means the host port, so that the task can advertise the port that it listens on.
    return protocols.map((protocol) => ({ host_port, container_port: containerPort || host_port, protocol }));
  });
}

export function linuxInfoOf({ seccomp, ipcInfo }: LinuxInfo = {}): { readonly linux_info?: MesosLinuxInfo } {
  if (seccomp === undefined && ipcInfo === undefined) return {};
  const { profileName, unconfined } = seccomp ?? {};
  // A profile name implies `unconfined: false`.
  const confined = unconfined === true ? { unconfined } : omitUndefined({ profile_name: profileName });
  const linux_info = {
    ...(seccomp === undefined ? {} : { seccomp: confined }),
    ...omitUndefined({ ipc_mode: ipcInfo?.mode, shm_size: ipcInfo?.shmSize }),
  };
  return { linux_info };
}

/** Skips persistent volumes, which are passed as resources, and named volumes. */
function volumeOf(volume: AppVolume, secretOf: SecretOf): readonly Volume[] {
  const { containerPath: container_path } = volume;
  if ("persistent" in volume || "name" in volume || toVolumeRequest(volume).length > 0) return [];
  if ("secret" in volume) {
    return [{ container_path, mode: "RO", source: { type: "SECRET", secret: secretOf(volume.secret) } }];
  }
  if ("external" in volume) {
    const { name = "", provider } = volume.external;
    // The masters would take the plugin `rbd` for a named volume, whose name nobody has scoped or authorized.
    const driver = driverOf(volume) === "rbd" ? "dvdi/rbd" : driverOf(volume) || "dvdi";
    // The agent rejects both kinds with a message that names the volume.
    const source =
      provider === "csi"
        ? ({ type: "CSI_VOLUME" } as const)
        : ({ type: "DOCKER_VOLUME", docker_volume: { name, driver } } as const);
    return [{ container_path, mode: volume.mode, source }];
  }
  return [{ container_path, mode: volume.mode, host_path: volume.hostPath }];
}
