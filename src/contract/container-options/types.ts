// Container options other than command, image and limits, in the runtime's terms. Omitted options use the runtime's
// defaults. These types are checkpointed with the container.

import type { ContainerId } from "../../kernel/ids.ts";

/** A mount other than the sandbox and the persistent volumes. */
export type Mount =
  HostMount | SandboxMount | TmpfsMount | SecretMount | ImageMount | StorageMount | DockerSocketMount;

/** A bind mount of a host path. */
export interface HostMount {
  readonly kind: "host";
  /** Absolute. */
  readonly source: string;
  /** Relative to the sandbox, or absolute in the image's root. Has no empty, `.` or `..` components. */
  readonly target: string;
  readonly readOnly: boolean;
  /** Create the source as a directory if it is missing, as Docker does. */
  readonly isMade: boolean;
  /** Mount propagation: from the host to the container (`slave`), in both directions (`shared`), or none. */
  readonly propagation?: "slave" | "shared" | "private";
}

/** A directory in a sandbox, created if missing. */
export interface SandboxMount {
  readonly kind: "sandbox";
  /** Absolute host path of the sandbox. */
  readonly sandbox: string;
  /** Relative to the sandbox. */
  readonly path: string;
  readonly target: string;
  readonly readOnly: boolean;
}

export interface TmpfsMount {
  readonly kind: "tmpfs";
  readonly target: string;
  /** Options as in mount(8). */
  readonly options: readonly string[];
}

/** A Unix socket on which the agent listens. The task's framework collects the connections and serves them. */
export interface DockerSocketMount {
  readonly kind: "docker-socket";
  readonly target: string;
}

/** An image's file system. */
export interface ImageMount {
  readonly kind: "image";
  readonly target: string;
  readonly image: string;
  /** See `imageLogins` of ContainerSpec. */
  readonly logins?: string;
  readonly readOnly: boolean;
}

/** A file system that the agent mounts. */
export interface Storage {
  /** `bind` for a directory of the host. */
  readonly type: string;
  readonly device: string;
  /** As in mount(8), without the server's address and the password. */
  readonly options: readonly string[];
  /** The name or address of an NFS or SMB server. */
  readonly server?: string;
  readonly password?: string;
}

/** Shared storage: a volume whose data belongs to no agent. */
export interface StorageMount {
  readonly kind: "storage";
  readonly target: string;
  readonly name: string;
  /** The framework's principal. Outside namespaces, its containers share a tmpfs of the same name. */
  readonly owner?: string;
  readonly storage: Storage;
  readonly subpath?: string;
  readonly readOnly: boolean;
  readonly noCopy: boolean;
}

export interface SecretMount {
  readonly kind: "secret";
  readonly target: string;
  /** The secret's value in base64. */
  readonly data: string;
  /** Set for a config file: its permission bits. */
  readonly configMode?: number;
  /** A config file's owner, instead of the task's user. */
  readonly uid?: number;
}

/** Linux options for an isolated container. */
export interface LinuxOptions {
  readonly hostname?: string;
  /** All capabilities and devices, with no masked paths and no seccomp filter. */
  readonly privileged?: boolean;
  readonly capabilities?: Capabilities;
  /** "unconfined", or the name of a profile of the agent. */
  readonly seccomp?: string;
  /** Allow privilege escalation through setuid programs. */
  readonly mayGainPrivileges?: boolean;
  readonly rlimits?: readonly ResourceLimit[];
  /** Share the host's PID namespace, or its IPC namespace. */
  readonly sharesPids?: boolean;
  readonly sharesIpc?: boolean;
  /** Share the pod's IPC namespace instead. */
  readonly podIpc?: PodIpcOptions;
  /** Size of `/dev/shm`. */
  readonly shmBytes?: number;
  readonly devices?: readonly DeviceMapping[];
  /** Container Device Interface names: `vendor.com/class=name`. */
  readonly cdiDevices?: readonly string[];
  readonly hasReadOnlyRoot?: boolean;
  /** The container has no sandbox mount, and only the environment variables of its command. */
  readonly isBare?: boolean;
  /** Run an init process that reaps orphaned processes. */
  readonly hasInit?: boolean;
  /** Supplementary groups: names from the image, or ids. */
  readonly groups?: readonly string[];
  readonly sysctls?: Readonly<Record<string, string>>;
  /** Additional `/etc/hosts` entries. */
  readonly hosts?: readonly (readonly [address: string, name: string])[];
  /** Lines that replace the host's `/etc/resolv.conf`. */
  readonly dns?: readonly string[];
}

export interface PodIpcOptions {
  readonly pod: ContainerId;
  /** Size of the pod's `/dev/shm`. */
  readonly shmBytes?: number;
  /** The pod's memory limit, which is the default of that size. */
  readonly memoryBytes?: number;
}

export interface Capabilities {
  /** Names such as `CAP_KILL`. */
  readonly bounding: readonly string[];
  /** Granted to any user. If omitted, root has the bounding set and other users have none. */
  readonly effective?: readonly string[];
  /** All capabilities were requested: only those available on the machine apply. */
  readonly isAll?: boolean;
}

export interface ResourceLimit {
  /** A name such as `RLIMIT_NOFILE`. */
  readonly type: string;
  /** Decimal; 2^64 - 1 means unlimited. */
  readonly soft: string;
  readonly hard: string;
}

export interface DeviceMapping {
  /** Absolute paths on the host and in the container. */
  readonly source: string;
  readonly target: string;
  /** A subset of `rwm`: read, write, mknod. */
  readonly access: string;
}

/** The built-in seccomp profile that lets a container create user namespaces and mount file systems in them. */
export const USER_NAMESPACES_PROFILE = "user-namespaces";

/** With this entry in its environment, a container's /proc shows each process only those that it may trace. */
export const HIDE_PROCESSES_VARIABLE = "TEPUI_HIDE_PROCESSES=1";
