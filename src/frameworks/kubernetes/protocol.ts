// What the framework and its executors send each other, as JSON. Keys travel only in framework messages, which the
// masters do not record.
import type { Pod } from "./client/types.ts";
import type { ClusterSpec } from "./model.ts";

export type ExecutorKind = "control-plane" | "node";

/** `ExecutorInfo.data`. */
export interface ExecutorData {
  readonly kind: ExecutorKind;
  readonly spec: Omit<ClusterSpec, "etcd">;
}

/** `TaskInfo.data` of the task that represents a control plane replica. The API server's port is in its resources. */
export interface ControlPlaneTaskData {
  readonly kind: "control-plane";
}

/** `TaskInfo.data` of the task that represents a node. */
export interface NodeTaskData {
  readonly kind: "node";
  readonly nodeName: string;
  /** The Node's labels: the agent's zone, region and attributes. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** `TaskInfo.data` of a pod's task. */
export interface PodTaskData {
  readonly kind: "pod";
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export type TaskData = ControlPlaneTaskData | NodeTaskData | PodTaskData;

/** An executor sends this until it is configured, and then periodically. */
export interface Hello {
  readonly kind: "hello";
  readonly executor: ExecutorKind;
  readonly hostname: string;
  /** The addresses for its server certificate. The first is the one at which the framework reaches it. */
  readonly addresses: readonly string[];
  /** From a control plane replica on a loopback address: the address at which pods reach it instead. */
  readonly addressForPods?: string | undefined;
  /** From a control plane replica: the programs that its agent lacks for a node. */
  readonly missingNodePrograms?: readonly string[];
  /** About programs of unsupported versions. Each continues a sentence that starts with the agent. */
  readonly warnings?: readonly string[];
  /** The Kubernetes version of its programs, such as `v1.34.3`. */
  readonly version: string;
  /** The revision of its configuration. Null if it has none. */
  readonly revision: string | null;
}

export interface Configure {
  readonly kind: "configure";
  /** Identifies `files`. It changes only when the certificates are renewed. */
  readonly revision: string;
  /**
   * Certificates and keys in PEM, by file name. A node gets `ca.crt`, and `.crt` and `.key` files for `kubelet-client`,
   * `kubelet-server`, `kube-proxy`, `coredns` and `executor`.
   */
  readonly files: Readonly<Record<string, string>>;
  /** `host:port` of the framework leader's gateway. */
  readonly gateway: string;
  /** `host:port` of each API server. Their certificates are valid for 127.0.0.1, for use through a forwarder. */
  readonly apiServers: readonly string[];
  /** Only for the control plane, and only with an external etcd. */
  readonly etcdServers?: readonly string[];
}

/** Replaces these fields of the executor's configuration. An executor that is not configured ignores it. */
export interface Addresses extends Pick<Configure, "gateway" | "apiServers"> {
  readonly kind: "addresses";
}

/** Asks a node for its pods after a restore. Older executors ignore it. */
export interface ListPods {
  readonly kind: "list-pods";
}

/** A node sends one for each pod, because the size of a message is limited, or one without a pod if it has none. */
export interface PodReport {
  readonly kind: "pod";
  /** The number of pods on the node. */
  readonly count: number;
  readonly pod?: Pod | undefined;
}
