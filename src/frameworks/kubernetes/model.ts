// The definition of a Kubernetes cluster, as the user submits it and the store keeps it.

export const CONTROL_PLANE_PROGRAMS = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
] as const;
export const NODE_PROGRAMS = ["kubelet", "kube-proxy", "coredns", "containerd"] as const;
/** The programs that a node's executor, containerd and kube-proxy run. They cannot be downloaded. */
export const NODE_TOOLS = ["containerd-shim-runc-v2", "runc", "nft", "ip", "mount", "umount"] as const;

export type ProgramName = (typeof CONTROL_PLANE_PROGRAMS)[number] | (typeof NODE_PROGRAMS)[number];

export interface ProgramSources {
  /** A directory on the agents that is searched before their PATH. */
  readonly directory?: string;
  /** Programs to download instead. */
  readonly downloads: { readonly [Name in ProgramName]?: { readonly uri: string; readonly sha256: string } };
}

export interface ExternalEtcd {
  readonly servers: readonly string[];
  /** PEM. The store keeps `key` encrypted. */
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface ClusterSpec {
  /** A DNS label, unique among all Kubernetes clusters. */
  readonly name: string;
  /** Unix milliseconds. It distinguishes this cluster from deleted ones of the same name. */
  readonly createdAt: number;
  /** The principal that created it. Absent without authentication, and for a cluster from an older release. */
  readonly createdBy?: string;
  /** The role of all its tasks. It decides the namespace. */
  readonly role: string;
  readonly replicas: 1 | 3;
  readonly programs: ProgramSources;
  /** Incremented by each upgrade, except scaling. Control plane replicas of an older generation are replaced first, then nodes. */
  readonly generation: number;
  /** Absent if Kubernetes' objects are in Tepui's store. */
  readonly etcd?: ExternalEtcd;
  /** The range of Services' cluster IPs, in CIDR notation. */
  readonly serviceRange: string;
  /** It must not overlap with the ports that agents offer. */
  readonly nodePortRange: string;
  readonly pauseImage: string;
  /** A node without pods, apart from DaemonSets', is removed after this long. */
  readonly nodeIdleTimeoutMs: number;
  /** This many nodes run even without pods. Absent for 0. */
  readonly minNodes?: number;
  /** The images of the add-ons that the cluster runs. */
  readonly addOns?: { readonly [Name in AddOnName]?: { readonly image: string } };
}

export const ADD_ONS = ["metrics-server", "traefik"] as const;
export type AddOnName = (typeof ADD_ONS)[number];

export function frameworkNameOf(cluster: string): string {
  return `kubernetes-${cluster}`;
}

/** The TLS server name by which the gateway routes a connection. */
export function serverNameOf(endpoint: "api" | "etcd" | "extender", cluster: string): string {
  return `${endpoint}.${cluster}.kubernetes.tepui`;
}

/** A Node's name must be a lowercase DNS name. */
export function nodeNameOf(hostname: string): string {
  return hostname.toLowerCase().replaceAll(/[^a-z0-9.-]/g, "-");
}

/** On a pod: the user who created it or its workload. An admission policy sets it. */
export const CREATOR_ANNOTATION = "tepui.io/created-by";
/** `false` on a pod: its output is not forwarded to the log collector. */
export const FORWARD_LOGS_ANNOTATION = "tepui.io/forward-logs";
