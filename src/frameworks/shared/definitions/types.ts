// The parts of a definition that apps, pods and jobs have in common, with Marathon's field names.
import type { StorageOptions } from "../../../contract/container-options/storage.ts";

/** The fields from which the command and the container of a task are built. An app is such a definition. */
export interface TaskDefinition {
  /** Its top-level group is the namespace, and the scope of its named volumes. */
  readonly id: PathId;
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly user?: string;
  readonly fetch?: readonly Artifact[];
  readonly container?: Container;
  readonly configs?: readonly ConfigFile[];
  readonly networks: readonly Network[];
  readonly tty?: boolean;
}

export type PathId = string;

export type AppConstraint = readonly string[];

export interface Container {
  readonly type: EngineType;
  readonly docker?: DockerContainer;
  readonly linuxInfo?: LinuxInfo;
  readonly volumes?: readonly AppVolume[];
  readonly portMappings?: readonly ContainerPortMapping[];
}

/** A Tepui extension: a file that is part of the definition and appears read-only in the container. */
export interface ConfigFile {
  /** Absolute in the image, or relative to the sandbox. */
  readonly containerPath: string;
  readonly content: string;
  /** Without it, `content` is UTF-8 text. */
  readonly encoding?: "base64";
  /** Octal permission bits. Default: `0444`. */
  readonly mode?: string;
}

export interface Artifact {
  readonly uri: Uri;
  readonly extract?: boolean;
  readonly executable?: boolean;
  readonly cache?: boolean;
  readonly destPath?: Path;
}

export interface KVLabels {
  readonly [key: string]: string;
}

export interface Network {
  readonly name?: NetworkName;
  readonly mode?: NetworkMode;
  readonly labels?: KVLabels;
}

export type AnyPort = number;

export interface Secrets {
  readonly [key: string]: SecretDef;
}

export type Uri = string;

export interface LinuxInfo {
  readonly seccomp?: Seccomp;
  readonly ipcInfo?: IPCInfo;
}

export type EngineType = "MESOS" | "DOCKER";

export interface DockerContainer {
  readonly credential?: DockerCredentials;
  readonly pullConfig?: DockerPullConfig;
  readonly forcePullImage?: boolean;
  readonly image: string;
  readonly network?: DockerNetwork;
  readonly parameters?: readonly DockerParameter[];
  readonly portMappings?: readonly ContainerPortMapping[];
  readonly privileged?: boolean;
}

export type AppVolume =
  AppPersistentVolume | AppExternalVolume | AppSecretVolume | AppHostVolume | NamedVolume;

/** A Tepui extension: a volume that lives on one agent or on Ceph, and outlives the service. */
export interface NamedVolume {
  readonly containerPath: string;
  readonly name: string;
  readonly mode: ReadMode;
  /** The megabytes of disk to reserve if the volume is new. */
  readonly size?: number;
  /** Do not fill an empty volume from the image. */
  readonly noCopy?: boolean;
  /** The directory or file of the volume to mount. */
  readonly subpath?: string;
  /** Mounts shared storage, such as an NFS export, instead of a directory on one agent. */
  readonly driverOptions?: StorageOptions;
  /** `rbd` keeps the volume on Ceph, so that its tasks can run on any agent. */
  readonly driver?: "local" | "rbd";
}

export interface ContainerPortMapping {
  readonly containerPort: AnyPort;
  readonly hostPort?: AnyPort;
  readonly labels?: KVLabels;
  readonly name?: LegacyName;
  readonly protocol?: NetworkProtocol;
  readonly servicePort?: AnyPort;
  readonly networkNames?: readonly Name[];
}

export type EnvVarValueOrSecret = EnvVarValue | EnvVarSecret;

export type Path = string;

export type NetworkName = string;

export type NetworkMode = "container" | "container/bridge" | "host";

export type LegacyName = string;

export type NetworkProtocol = "tcp" | "udp" | "udp,tcp";

export interface SecretDef {
  readonly source: string;
}

export type Name = string;

export interface Seccomp {
  readonly profileName?: string;
  readonly unconfined: boolean;
}

export interface IPCInfo {
  readonly mode: IPCMode;
  readonly shmSize?: number;
}

export interface DockerCredentials {
  readonly principal: string;
  readonly secret?: string;
}

export interface DockerPullConfig {
  readonly secret: string;
}

export type DockerNetwork = "BRIDGE" | "HOST" | "NONE" | "USER";

export interface DockerParameter {
  readonly key: string;
  readonly value: string;
}

export interface AppPersistentVolume {
  readonly containerPath: string;
  readonly persistent: PersistentVolumeInfo;
  readonly mode: ReadMode;
}

export interface AppExternalVolume {
  readonly containerPath: string;
  readonly external: ExternalVolumeInfo;
  readonly mode: ReadMode;
}

export interface AppSecretVolume {
  readonly containerPath: string;
  readonly secret: string;
}

export interface AppHostVolume {
  readonly containerPath: string;
  readonly hostPath: string;
  readonly mode: ReadMode;
}

export type EnvVarValue = string;

export interface EnvVarSecret {
  readonly secret: string;
}

export interface PersistentVolumeInfo {
  readonly type?: PersistentVolumeType;
  readonly size: number;
  readonly maxSize?: number;
  readonly profileName?: string;
  readonly constraints?: readonly VolumeConstraint[];
}

export interface Constraint {
  readonly fieldName: string;
  readonly operator: ConstraintOperator;
  readonly value?: string;
}

export type IPCMode = "PRIVATE" | "SHARE_PARENT";

export type ReadMode = "RO" | "RW";

export type ExternalVolumeInfo = DVDIExternalVolumeInfo | CSIExternalVolumeInfo;

export type PersistentVolumeType = "root" | "path" | "mount";

export type VolumeConstraint = readonly string[];

export type ConstraintOperator = "UNIQUE" | "CLUSTER" | "GROUP_BY" | "LIKE" | "UNLIKE" | "MAX_PER" | "IS";

export interface DVDIExternalVolumeInfo {
  readonly size?: number;
  readonly name?: string;
  readonly provider?: string;
  readonly options?: KVLabels;
  readonly shared?: boolean;
}

export interface CSIExternalVolumeInfo {
  readonly name: string;
  readonly provider: "csi";
  readonly options: CSIExternalVolumeInfoOptions;
}

export interface CSIExternalVolumeInfoOptions {
  readonly pluginName: string;
  readonly capability: CSICapability;
  readonly nodeStageSecret?: KVLabels;
  readonly nodePublishSecret?: KVLabels;
  readonly volumeContext?: KVLabels;
}

export interface CSICapability {
  readonly accessMode:
    | "SINGLE_NODE_WRITER"
    | "SINGLE_NODE_READER_ONLY"
    | "MULTI_NODE_READER_ONLY"
    | "MULTI_NODE_SINGLE_WRITER"
    | "MULTI_NODE_MULTI_WRITER";
  readonly accessType: "block" | "mount";
  readonly fsType?: string;
  readonly mountFlags?: readonly string[];
}

export interface MappedPort {
  readonly protocols: readonly string[];
  /** 0 means the same as the host port. Undefined on the host network. */
  readonly containerPort: number | undefined;
  /** The networks on which the port is mapped. Empty means all. */
  readonly networkNames: readonly string[];
}
