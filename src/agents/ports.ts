// The interfaces through which the agent uses the machine, besides Runtime and the kernel module's: sandboxes, volumes,
// fetcher, probes, DNS and networks.

import type {
  AgentNetworkStatus,
  NameScope,
  NetworkAppliedFrame,
  NetworkChangesFrame,
  NetworkConfigFrame,
  NetworkStatusFrame,
} from "../contract/cluster-network.ts";
import type { DelegatedNetwork } from "../contract/container-options/delegated-network.ts";
import type {
  DelegationSpec,
  JoinedNetwork,
  NetworkSpec,
} from "../contract/container-options/network-types.ts";
import type { LaunchImages } from "../contract/images/frames.ts";
import type { DiskSpace } from "../contract/metrics/disk-space.ts";
import type { NetworkTableFrame, TableResponse } from "../contract/network-table/frames.ts";
import type { CommandInfoURI } from "../contract/types.ts";
import type { ContainerId } from "../kernel/ids.ts";
import type { CheckOutcome } from "./checks/outcome.ts";
import type { ServerProbe } from "./checks/probe.ts";
import type { NetworkTable } from "./cluster-network/table.ts";
import type { ContainerSpec, LaunchPolicy } from "./runtime.ts";
import type { VolumeLocation } from "./volumes/paths.ts";

/** Sandboxes on the host's file system. Paths are relative to the work directory; see sandboxes/layout.ts. */
export interface Sandboxes {
  /**
   * Creates the directory and its parents, makes the user its owner and points the `latest` symlink at it. Resolves to
   * the absolute path. Rejects with a message for the framework (unknown user, disk full). Idempotent.
   * @param isPrivate only the agent can enter it, until the runtime gives it to the user
   */
  create(relativePath: string, user: string | null, isPrivate?: boolean): Promise<string>;
  /** Returns a sandbox's absolute path, whether or not it exists. */
  absolute(relativePath: string): string;
  /** Succeeds if the sandbox does not exist. */
  remove(relativePath: string): Promise<void>;
  /** If the pod has a volume at `containers`, lets its tasks' sandboxes lie in that volume. Idempotent. */
  trustPodVolume?(pod: Pick<ContainerSpec, "sandbox" | "volumes" | "mounts">): Promise<void>;
  /** Creates or replaces a file directly in the sandbox. */
  writeFile?(relativePath: string, name: string, text: string): Promise<void>;
  /** Measures the file system that holds the sandboxes. */
  space?(): Promise<DiskSpace>;
  /** Removes the empty parents of sandboxes that an earlier agent process has left behind. */
  removeLeftovers?(isStopped: () => boolean): Promise<void>;
  /** In bytes, with nested sandboxes. */
  usage?(relativePath: string): Promise<number>;
}

/** Indexes and rotates the containers' `stdout` and `stderr`. Failures do not affect the container. */
export interface ContainerLogs {
  launched(spec: ContainerSpec): void;
  /** Resumes for a container that an earlier agent process launched. */
  recovered(spec: ContainerSpec): void;
  /** Stops after a last rotation. The output stays readable. */
  exited(id: ContainerId): void;
  /** The bytes that each stream of a running container retains. */
  retainedBytes?(id: ContainerId): readonly number[];
  /** Rotates each stream at this size at the latest, whatever the container's options say. */
  cap?(id: ContainerId, bytes: number): void;
  /** The disk space of the output in an ended sandbox and in the sandboxes in it. @param sandbox absolute */
  usage?(sandbox: string): Promise<number>;
  /** Deletes that output and no other file. @param notice is left in each `stderr` */
  discard?(sandbox: string, notice: string): Promise<void>;
  /** Removes the indexes of a sandbox and of the sandboxes in it. @param sandbox absolute */
  remove(sandbox: string): Promise<void>;
  stop(): void;
}

/** The directories of persistent volumes. Both operations are idempotent, and durable when they resolve. */
export interface Volumes {
  absolute(path: string): string;
  /**
   * Keeps existing contents. Rejects with a message for the framework (disk full, disk not mounted).
   * @param limitMb the size to which the file system holds the volume, if it can
   */
  create(location: VolumeLocation, limitMb?: number): Promise<void>;
  /** Removes the volume and all its contents. Never touches anything outside it, whatever a task left inside. */
  remove(location: VolumeLocation): Promise<void>;
  /** In bytes. */
  usage?(path: string): Promise<number>;
  /** Whether a backup can read the volume from a snapshot. */
  hasSnapshots?(path: string): Promise<boolean>;
  /** Measures the file system that holds new volumes. */
  space?(): Promise<DiskSpace>;
}

export interface FetchRequest {
  readonly makeRoom?: MakeRoom | undefined;
  /** Absolute path of an empty sandbox that the agent's user owns. */
  readonly sandbox: string;
  /** The user who reads local files and owns the fetched ones; null for the agent's user. */
  readonly user: string | null;
  readonly uris: readonly CommandInfoURI[];
  /** Includes the uploads that the master has found for the task's owner, by URI. */
  readonly granted?: LaunchImages;
  readonly policy?: LaunchPolicy;
  /** Rejects if the namespace has no room for that many more bytes in the sandbox. */
  readonly reserve?: (bytes: number) => Promise<void>;
}

/** Fetches the files that a command needs before it starts. */
export interface Fetcher {
  /**
   * Resolves when all files are in the sandbox. On failure, leaves only the sandbox's `stderr` and rejects with a
   * message for the framework that contains no secrets.
   */
  fetch(request: FetchRequest, signal: AbortSignal): Promise<void>;
  /** Removes the least recently used download from the cache. Resolves to false if all are in use. */
  evictOldest?(): Promise<boolean>;
}

/** Removes what the agent keeps for convenience, until that many bytes are free or nothing is left. Never rejects. */
export type MakeRoom = (freeBytes: number) => Promise<void>;

/** Runs HTTP and TCP probes against tasks. */
export interface Probes {
  /** Replaces the other methods in simulations, whose containers do not listen on ports. */
  probeContainer?(id: ContainerId, probe: ServerProbe): CheckOutcome;
  /**
   * An HTTP probe reports the status code. It does not follow redirects or verify certificates. Rejects if there is no
   * valid response.
   */
  probe(probe: ServerProbe, signal: AbortSignal): Promise<CheckOutcome>;
  /**
   * Runs the probe in another network namespace.
   * @param namespace absolute path of the namespace file
   */
  probeInNamespace(namespace: string, probe: ServerProbe, timeoutMs: number): Promise<CheckOutcome>;
}

/** DNS servers that resolve task names for containers with their own network. */
export interface DnsServers {
  /**
   * Ensures that DNS is served for a container behind these gateways.
   * @param isOnClusterNetwork such a container has names to resolve even if the masters serve no DNS
   * @returns the server addresses in order of preference; empty if the cluster has no DNS or no server is reachable
   */
  serve(gateways: readonly string[], isOnClusterNetwork?: boolean): Promise<readonly string[]>;
  /** The search domains of a container on the cluster network. */
  searchDomains?(scope: NameScope): readonly string[];
  /** Resumes serving DNS on these gateways, which containers from an earlier agent process are configured to use. */
  resume(gateways: readonly string[]): Promise<void>;
  /** Whether the gateway is also served while the agent is down, so that a container needs no other server. */
  outlivesAgent?(gateway: string): boolean;
  /** Stops serving an address that the host is about to lose. */
  release?(address: string): void;
}

/**
 * Container networks other than the host network. Several containers can share a network, which is identified by its
 * owner.
 */
export interface Networks {
  /**
   * Creates the owner's network, or returns the existing one. On failure, cleans up and rejects with a message for the
   * framework.
   */
  join(owner: ContainerId, options: NetworkSpec): Promise<JoinedNetwork>;
  /** Reserves addresses for an executor's containers, or returns those that it has. Fails like `join`. */
  delegate?(owner: ContainerId, spec: DelegationSpec): Promise<DelegatedNetwork>;
  /** Returns the result of an earlier `join`, or null. Resumes the network's name server. */
  find(owner: ContainerId): Promise<JoinedNetwork | null>;
  /** Tears down the network, even a partially created one. Succeeds if it does not exist. */
  leave(owner: ContainerId): Promise<void>;
  /** Lists the owners that may have network state to tear down. */
  owners(): Promise<readonly ContainerId[]>;
  /** Path of the resolv.conf for a container on the host's network; null for the host's own file. */
  hostResolvConf?(): Promise<string | null>;
}

/** The cluster network's part of the connection to the leader. */
export interface ClusterNetworkLink {
  readonly table?: NetworkTable;
  /** Returns the status for the first frame of a new connection. */
  register(): AgentNetworkStatus;
  /** Of the table, for the same frame. */
  digest?(): string;
  /** @param send reports later changes of the status, and confirms barriers */
  receive(
    frame: NetworkConfigFrame | NetworkChangesFrame | NetworkTableFrame,
    send: (frame: NetworkStatusFrame | NetworkAppliedFrame | TableResponse) => void,
  ): void;
  /** Removes the agent's devices and rules from the host. */
  leave(): Promise<void>;
}

/** The machine's network file systems, on which any system call can block forever. */
export interface Shares {
  isAnyOnShare(paths: readonly string[]): Promise<boolean>;
  /** Rejects with a RuntimeFailure unless the paths respond within a few seconds. */
  assertResponsive(paths: readonly string[]): Promise<void>;
  /** Waits until the paths respond. Rejects with the signal's reason. */
  untilResponsive(paths: readonly string[], signal: AbortSignal): Promise<void>;
  /**
   * Like `untilResponsive`, and then waits for a slot of the paths' shares.
   * @returns an idempotent function that releases the slot
   */
  acquire(paths: readonly string[], signal: AbortSignal): Promise<() => void>;
  /** Whether only the machine's directory service, such as LDAP, could know the user. */
  isDirectoryUser(user: string): boolean;
  /** Waits until that service responds. Rejects with the signal's reason. */
  waitForUser(user: string, signal: AbortSignal): Promise<void>;
  /** Describes the shares and the directory service that do not respond, if there are any. */
  problem(): string | undefined;
}
