// A namespace's workload policy: the kinds of access to the host that its tasks may have.

export interface WorkloadPolicy {
  /** Where user id 0 is allowed. `all` includes plain processes, where it is the host's root. */
  readonly root: "none" | "containers" | "all";
  /** Privileged containers, and options with the same effect, such as the host's PID namespace or no seccomp filter. */
  readonly privileged: boolean;
  /** The capabilities that a container may add to the default set, without `CAP_`. `ALL` allows every one. */
  readonly capabilities: readonly string[];
  /** The host directories that tasks may mount or fetch from, including everything below them. */
  readonly hostMounts: readonly string[];
  /** Host devices, apart from the GPUs that a task was allocated. */
  readonly devices: boolean;
  readonly hostNetwork: boolean;
  /** Tasks and executors without an image, which see the host's file system. */
  readonly plainProcesses: boolean;
  /** Registries or repository prefixes, such as `docker.io/library`. `*` allows every one. */
  readonly registries: readonly string[];
  /** The seccomp profile `user-namespaces`, which image builds need. Absent means false. */
  readonly userNamespaces?: boolean;
  /** Limits besides the quota. A change replaces all of them. */
  readonly max?: NamespaceMaxima;
}

/** An absent field sets no limit. */
export interface NamespaceMaxima {
  /** In MB: what the namespace's definitions, configs and secrets may take of a store that it shares with others. */
  readonly store?: number;
  /** In MB: the memory that a container may use if it requests less. It is also the limit of one that sets none. */
  readonly memory?: number;
  /** The processes and threads of one container. */
  readonly pids?: number;
}

/** For new namespaces. */
export const DEFAULT_MAXIMA: Required<NamespaceMaxima> = { store: 32, memory: 4_096, pids: 8_192 };

/** Allows ordinary containers and no access to the host. */
export const DEFAULT_WORKLOAD_POLICY: WorkloadPolicy = {
  root: "containers",
  privileged: false,
  capabilities: [],
  hostMounts: [],
  devices: false,
  hostNetwork: false,
  plainProcesses: false,
  registries: ["*"],
};

/** The name of each rule in flags and error messages. */
export const RULE_NAMES = {
  root: "root",
  privileged: "privileged",
  capabilities: "capabilities",
  hostMounts: "host-mounts",
  devices: "devices",
  hostNetwork: "host-network",
  plainProcesses: "plain-processes",
  registries: "registries",
  userNamespaces: "user-namespaces",
} as const satisfies Readonly<Record<Exclude<keyof WorkloadPolicy, "max">, string>>;
