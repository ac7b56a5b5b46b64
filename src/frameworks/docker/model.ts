// The state of the Docker framework. Every object belongs to a namespace, which is "" outside namespaces. Times are
// milliseconds since the epoch.

import type { StorageOptions } from "../../contract/container-options/storage.ts";
import type { EndCode } from "../../kernel/declarations/end-code.ts";
import type { Skewed } from "../runtime/steady-time.ts";
import type { ContainerConfig, EndpointSettings, HostConfig, MountPoint } from "./containers/api-types.ts";

/** A mount, with the options that Docker does not report. */
export interface ContainerMount extends MountPoint {
  readonly options?: {
    /** A bind mount's source is created as a directory if it is missing. */
    readonly createsSource?: boolean;
    /** The bind mount is the namespace's Docker socket, and not a path on the agent. */
    readonly isApiSocket?: true;
    readonly subpath?: string;
    /** The volume is shared storage. */
    readonly driverOptions?: StorageOptions;
    readonly driver?: "rbd";
    /** An empty volume is not filled from the image. */
    readonly noCopy?: boolean;
    /** The disk space that a new volume reserves. */
    readonly sizeMb?: number;
    /** A tmpfs mount's options, as in mount(8). */
    readonly tmpfs?: string;
    /** The client's proxy uploads the content of `Source`, which clients see as a bind mount. */
    readonly upload?: "directory" | "file";
    /** The proxy has added the mount inside the one with this destination. Clients do not see it. */
    readonly within?: string;
    /** An uploaded file that has no volume. `data` is base64, and may be a secret. */
    readonly content?: { readonly data: string; readonly mode: number; readonly uid: number };
  };
}

/** What a create request defines, after validation and merging with the image's configuration. */
export interface ContainerDefinition {
  /** `sha256:…` */
  readonly imageId: string;
  /** The reference by which agents find exactly that image. */
  readonly imageReference: string;
  readonly config: ContainerConfig;
  readonly hostConfig: HostConfig;
  /** The log options that have no effect, for inspect. */
  readonly ignoredLog?: { readonly Config: Readonly<Record<string, string>> };
  readonly mounts: readonly ContainerMount[];
  /** The address that `host-gateway` stands for in ExtraHosts. */
  readonly hostGateway?: string;
  /** The workload policy ruled out root at creation, so setuid programs have no effect. */
  readonly hasNoNewPrivileges?: true;
  /** The container runs only on one of these agents, because it mounts a path of the client's machine. */
  readonly agentIds?: readonly string[];
  /** The id of the container whose network namespace it shares. It then has no endpoints. */
  readonly networkContainerId?: string;
  /** Set for the builder, which clients neither see nor get events for. */
  readonly isInternal?: true;
}

/** A container's membership of a network. */
export interface Endpoint {
  readonly networkId: string;
  /** The name that clients use. */
  readonly name: string;
  /** The name of the network in tasks. */
  readonly taskNetwork: string;
  readonly settings: EndpointSettings;
  /** `ALIAS=NAME` for each link, where NAME is an alias of the linked container. */
  readonly links?: readonly string[];
  readonly isInternal?: true;
  /** The network's. */
  readonly subnet?: Subnet;
  /** In that subnet. It is assigned at a start, and held while the container is active. */
  readonly address?: string;
}

/** The addresses of a network that was created with a subnet. */
export interface Subnet {
  readonly cidr: string;
  readonly gateway: string;
  /** The part for containers that request no address. */
  readonly range?: string;
  /** By name, addresses that no container gets. */
  readonly auxiliary?: Readonly<Record<string, string>>;
}

/** A port that the API's hosts forward to a running container. */
export interface PublishedPort {
  readonly containerPort: number;
  readonly protocol: "tcp" | "udp";
  /** "" means all IPv4 and IPv6 addresses. */
  readonly hostIp: string;
  readonly hostPort: number;
  /** Only in a request: any free port from `hostPort` to this one. */
  readonly lastHostPort?: number;
}

/** One start of a container, which is one task. */
export interface Run {
  readonly taskId: string;
  /** Only for the task of a service, which another framework runs. */
  readonly frameworkId?: string;
  readonly agentId: string;
  /** `host:port` of the agent's API. */
  readonly agentAddress: string;
  /** The agent's id of the task's container. Absent until the first status update. */
  readonly containerId?: string;
  readonly ipAddress?: string;
  readonly pid?: number;
}

export type ContainerStatus =
  "created" | "running" | "paused" | "restarting" | "removing" | "exited" | "dead";

export interface HealthResult {
  readonly start: number;
  readonly end: number;
  readonly exitCode: number;
  readonly output: string;
}

export interface Health {
  readonly status: "starting" | "healthy" | "unhealthy";
  readonly failingStreak: number;
  readonly log: readonly HealthResult[];
}

export interface Container extends Skewed {
  /** 64 hexadecimal digits. Also the id of the writable layer. */
  readonly id: string;
  readonly namespace: string;
  /** Without the leading slash. */
  readonly name: string;
  readonly createdAt: number;
  readonly createdBy: string | null;
  readonly definition: ContainerDefinition;
  readonly endpoints: readonly Endpoint[];
  readonly status: ContainerStatus;
  /** Set until the layer exists or the command runs. A `restart` comes from the restart policy. */
  readonly goal?: "layer" | "start" | "restart";
  readonly exitCode: number;
  /** With the goal `start`: why the start waits. */
  readonly error: string;
  /** The code of `error`, if that comes from the status of a task. Older releases did not record it. */
  readonly cause?: EndCode;
  readonly isOomKilled: boolean;
  /** The runs that ran out of memory. */
  readonly oomKills?: number;
  /** It has failed and is not restarted. The exit code cannot tell this from a stop by its user. */
  readonly hasFailed?: true;
  /** `skewMs` applies to this time. */
  readonly startedAt?: number;
  readonly finishedAt?: number;
  readonly restartCount: number;
  readonly health?: Health;
  readonly ports: readonly PublishedPort[];
  /** The agent that has the writable layer. Absent until the first start or archive request. */
  readonly layerAgentId?: string;
  /** The latest runs, oldest first. Their sandboxes hold the container's logs. */
  readonly runs: readonly Run[];
}

export interface EngineEvent {
  readonly namespace: string;
  readonly type: "container" | "image" | "network" | "volume" | "service" | "secret" | "config";
  readonly action: string;
  readonly id: string;
  readonly attributes: Readonly<Record<string, string>>;
}

export interface RecordedEvent extends EngineEvent {
  readonly time: number;
}

/** The path by which the masters and their ACLs know a container. */
export function pathOfContainer({ namespace, name }: Pick<Container, "namespace" | "name">): string {
  return `${namespace === "" ? "" : `/${namespace}`}/${name}`;
}

/** Compose's services have no restart policy by default either, but they do not end by themselves. */
export function isOneOff({ definition: { config, hostConfig } }: Pick<Container, "definition">): boolean {
  const isRestarted = ["always", "unless-stopped"].includes(hostConfig.RestartPolicy.Name);
  return !isRestarted && config.Labels["com.docker.compose.oneoff"] !== "False";
}
