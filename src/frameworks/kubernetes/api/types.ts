// The bodies of /v2/kubernetes, and the interface behind its handlers.

import type { Result } from "../../../kernel/result.ts";
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { StoreUsage } from "../core/summary.ts";
import type { AddOnName, ClusterSpec, ExternalEtcd, ProgramSources } from "../model.ts";
import type { IssuedKubeconfig } from "../pki/kubeconfig.ts";

export interface KubeconfigUser {
  readonly principal: string;
  /** See `Rights.holder`. */
  readonly holder: object | undefined;
}

/** Omitted fields keep their values. `programs` is replaced as a whole. */
export interface UpgradeRequest {
  readonly replicas?: 1 | 3;
  readonly programs?: Partial<ProgramSources>;
  readonly pauseImage?: string;
  readonly nodeIdleTimeoutMs?: number;
  /** This many nodes run even without pods. */
  readonly minNodes?: number;
  /** Null removes an add-on, and omitted ones stay. Without `image`, an add-on keeps its image or gets the default. */
  readonly addOns?: { readonly [Name in AddOnName]?: { readonly image?: string } | null };
}

export interface CreateRequest extends UpgradeRequest {
  readonly name: string;
  readonly namespace?: string;
  readonly etcd?: ExternalEtcd;
  readonly serviceRange?: string;
  readonly nodePortRange?: string;
}

/** A control plane replica or a node. */
export interface MemberStatus {
  readonly hostname: string;
  readonly state: "starting" | "ready" | "stopping" | "unreachable";
  readonly generation: number;
}

export interface ClusterStatus {
  /** A `failed` cluster keeps retrying. */
  readonly phase: "starting" | "ready" | "upgrading" | "failed" | "deleting";
  /** What the cluster waits for, or why it has failed. For a `ready` cluster, a warning, such as why nodes may not start. */
  readonly reason: string | null;
  /** The control plane's Kubernetes version. */
  readonly version: string | null;
  readonly controlPlane: readonly MemberStatus[];
  readonly nodes: readonly MemberStatus[];
  readonly pods: { readonly running: number; readonly waiting: number };
  /** Absent with an external etcd, and until the objects are loaded. */
  readonly store?: StoreUsage;
}

export interface ClusterView extends Omit<ClusterSpec, "etcd"> {
  readonly namespace: string | null;
  /** Empty if Kubernetes' objects are in Tepui's store. */
  readonly etcdServers: readonly string[];
  readonly status: ClusterStatus;
}

export interface ApiFailure {
  readonly status: number;
  readonly message: string;
}

/** The Kubernetes clusters of the leading services process. */
export interface KubernetesClusters {
  /** Resolves once the list of clusters is loaded. */
  specs(): Promise<readonly ClusterSpec[]>;
  statusOf(name: string): ClusterStatus;
  /** @param namespaceMax the limit `kubernetes` of the cluster's namespace */
  create(
    spec: ClusterSpec,
    audit: readonly UserRequest[],
    namespaceMax?: number,
  ): Promise<ApiFailure | undefined>;
  /** Fails if the cluster is no longer `previous`. */
  update(
    previous: ClusterSpec,
    spec: ClusterSpec,
    audit: readonly UserRequest[],
  ): Promise<ApiFailure | undefined>;
  /** Resolves when the deletion has started. */
  delete(name: string, volumes: boolean, audit: readonly UserRequest[]): Promise<ApiFailure | undefined>;
  /** @param gateway `host:port` of a services process */
  kubeconfig(
    name: string,
    user: KubeconfigUser,
    gateway: string,
    audit: readonly UserRequest[],
  ): Promise<Result<IssuedKubeconfig, ApiFailure>>;
}
