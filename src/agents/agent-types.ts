// The agent's interface to other modules: its options, its operations and its status.

import type { DnsContact } from "../contract/agent-protocol.ts";
import type { GpuListing } from "../contract/devices/gpu-api.ts";
import type { DiskStatus } from "../contract/metrics/disk-pressure.ts";
import type { ExecutorCall, ExecutorEvent, Resource, ResourceStatistics } from "../contract/types.ts";
import type { ContainerId } from "../kernel/ids.ts";
import type { Clock, Disk, Logger, Network, Random } from "../kernel/ports.ts";
import type { BackupJobs } from "./backups/backup-jobs.ts";
import type { ContainerRecord, MachineIdentity } from "./checkpoints/records.ts";
import type { Election } from "./election-watch.ts";
import type { ContainerFiles } from "./files/container-files.ts";
import type { UploadRoom } from "./files/upload-room.ts";
import { countGpus } from "./gpus/assignment.ts";
import type { GpuCall, GpuHost } from "./gpus/model.ts";
import type { ClusterImages } from "./images/cluster-images.ts";
import {
  EXECUTOR_REGISTRATION_MS_MAX,
  EXECUTOR_REREGISTRATION_MS_MAX,
  SANDBOX_RETENTION_MS,
} from "./limits.ts";
import type { LogForwarder } from "./logs/forwarding/forwarder.ts";
import type { MasterLinkStatus } from "./master-link.ts";
import type { OversubscriptionOptions } from "./oversubscription/monitor.ts";
import type {
  ClusterNetworkLink,
  ContainerLogs,
  Fetcher,
  Networks,
  Probes,
  Sandboxes,
  Shares,
  Volumes,
} from "./ports.ts";
import type { RunningWorkload } from "./running-workloads.ts";
import type {
  ContainerControls,
  ContainerLimits,
  ContainerStreams,
  Runtime,
  TerminalInput,
} from "./runtime.ts";
import type { ContainerCall, ContainerPath } from "./supervisor/container-call-types.ts";
import type { SupervisorSettings } from "./supervisor/core.ts";
import type { CallReply } from "./supervisor/effects.ts";
import type { SupervisorSummary } from "./supervisor/supervisor.ts";
import type { UsageHistory } from "./usage/usage-history.ts";
import type { AgentState } from "./views/agent-state.ts";
import type { VolumeTransfers } from "./volumes/moves/types.ts";
import type { BlockStorage } from "./volumes/rbd/block-storage.ts";

export interface AgentOptions {
  readonly clock: Clock;
  /**
   * Milliseconds since the epoch on a clock that is never adjusted and continues across agent restarts. Used for
   * persisted deadlines. Defaults to the wall clock.
   */
  readonly steadyMs?: () => number;
  readonly random: Random;
  /** Dials masters. */
  readonly network: Pick<Network, "dial">;
  /** Stores the checkpoints. */
  readonly disk: Disk;
  /** The free space of the work directory. If omitted, the agent reports no disk pressure. */
  readonly diskStatus?: () => DiskStatus | null;
  readonly runtime: Runtime;
  readonly sandboxes: Sandboxes;
  /** If omitted, output is neither indexed nor rotated. */
  readonly logs?: ContainerLogs;
  readonly logForwarder?: LogForwarder;
  readonly volumes: Volumes;
  /** If omitted, the agent moves no volumes. */
  readonly transfers?: VolumeTransfers | undefined;
  /** If omitted, the agent takes no Ceph volumes. */
  readonly blockStorage?: BlockStorage | undefined;
  /** The TCP and UDP ports that programs on the machine are bound to. If omitted, all count as free. */
  readonly boundPorts?: () => Promise<readonly number[]>;
  readonly fetcher: Fetcher;
  /** If omitted, all file systems count as local. */
  readonly shares?: Shares;
  readonly networks: Networks;
  /** If omitted, the agent gets no frames of the cluster network. */
  readonly clusterNetwork?: ClusterNetworkLink;
  /** If omitted, the agent holds no cluster images. */
  readonly images?: Pick<
    ClusterImages,
    "start" | "connect" | "receive" | "stop" | "openUpload" | "dropCachedUploads" | "releaseUploads"
  >;
  /** If omitted, the agent keeps no usage history. */
  readonly usageHistory?: Pick<UsageHistory, "start" | "wake" | "connect" | "receive" | "stop">;
  /** If omitted, the agent neither backs up nor restores volumes. */
  readonly backups?: BackupJobs;
  /** If omitted, the agent has the fixed GPUs of its settings. */
  readonly gpus?: GpuHost | undefined;
  /** If omitted, the agent neither offers revocable resources nor watches their use. */
  readonly oversubscription?: OversubscriptionOptions | undefined;
  readonly probes: Probes;
  readonly logger: Logger;
  /** `host:port` of every master. Not empty. */
  readonly masters: readonly string[];
  /** Called with the members that the leader at `from` reports. */
  readonly onMasters?: (members: readonly string[], from: string) => void;
  /** If omitted, the agent leaves a silent leader only after a timeout. */
  readonly election?: Election;
  /** Tepui's version, reported to the master. */
  readonly version: string;
  /** Issues the authentication token for a container's executor. If omitted, executors get no token. */
  readonly issueToken?: (container: ContainerRecord) => Promise<string>;
  readonly settings: AgentSettings;
  /** Returns the reason why the agent's current configuration is incompatible with the running workloads, or null. */
  readonly findIncompatibility?: (
    workloads: readonly RunningWorkload[],
    resources: readonly Resource[],
  ) => Promise<string | null>;
  /** Called at each registration with the cluster's DNS domain and servers; null if the master sends none. */
  readonly onDnsConfig?: (contact: DnsContact | null) => void;
  /** Rejects if the agent cannot launch a container. */
  readonly probeLaunch?: () => Promise<void>;
  /** Whether another program holds the port of the containers' name server. */
  readonly isDnsBlocked?: () => boolean;
  /** Called with the ids of revoked certificates. */
  readonly onRevoked?: (certificates: readonly string[]) => void;
  /** Replaces the keys that a copy of a disk shares with the original. If it rejects, it is called again. */
  readonly replaceKeys?: () => Promise<void>;
  readonly onExit: (exit: AgentExit) => void;
}

/** Why the agent exited, other than through `stop`. */
export interface AgentExit {
  readonly reason: string;
  /**
   * True if a checkpoint write failed: the process must exit immediately, without calling the agent again. False if the
   * master or `shutdown` requested the exit.
   */
  readonly failed: boolean;
  /** The master rejected the registration. */
  readonly refused?: true;
  /** The agent has left, or was drained and marked gone, so it must not be restarted. `retired`: an operator did that. */
  readonly departure?: "left" | "gone" | "retired" | undefined;
}

export interface AgentSettings
  extends Pick<
    SupervisorSettings,
    "info" | "ip" | "hostInterface" | "architecture" | "emulates" | "port" | "sandboxMount"
  > {
  /** The machine's identity; unknown if omitted. */
  readonly machineIdentity?: MachineIdentity;
  readonly gpus?: readonly string[];
  readonly gpuSpecDirs?: readonly string[];
  readonly gpuFile?: string | undefined;
  readonly sandboxRetentionMs?: number;
  /** Interval between checks for containers that exceed their disk allocation. No checks if omitted. */
  readonly diskWatchMs?: number;
  /** The fraction of the disk to keep free by removing the sandboxes of terminated containers. None if omitted. */
  readonly gcDiskHeadroom?: number;
  /** See `SupervisorSettings`. */
  readonly knownIds?: readonly string[] | undefined;
  readonly executorRegistrationMsMax?: number;
  readonly executorReregistrationMsMax?: number;
}

export interface Agent {
  /**
   * Reads the checkpoints, recovers the containers, then connects to a master. Rejects if the runtime or the
   * checkpoints are unusable, and with AgentRejected if the configuration is incompatible with the running workloads.
   */
  start(): Promise<void>;
  /** Stops the agent. Tasks and executors keep running. */
  stop(): Promise<void>;
  /** Kills every task, unregisters and exits. */
  shutdown(): Promise<void>;
  /** Starts the agent's own drain. The agent exits when that has finished, or at the deadline. */
  leave(withinMs: number): void;
  /** What that drain waits for, or still waited for at the exit. */
  readonly leaveWait: string | undefined;
  status(): AgentStatus;
  listGpus(): GpuListing;
  /** Resolves after the change is checkpointed. */
  changeGpu(call: GpuCall): Promise<CallReply>;
  readonly executors: ExecutorEndpoint;
  readonly containers: ContainerEndpoint;
  /** Undefined if the agent runs only plain processes. */
  readonly files: ContainerFiles | undefined;
  readonly uploadRoom: UploadRoom;
  /** Returns why a member of a namespace may not access the container's processes or files, or null. */
  denyMemberEntry(container: ContainerRecord): string | null;
  /** The data directory of a named volume. Undefined unless tasks can mount the volume on this agent. */
  volumeData(owner: string, name: string): string | undefined;
  /** The paths in such a directory that containers mount; "" for all of it. */
  mountedSubpaths(data: string): readonly string[];
  /** True until the agent has recovered its containers. */
  readonly isRecovering: boolean;
  /** A read-only view of the current records. */
  readonly state: AgentState;
  /** Returns a container's resource usage, or null if it cannot be measured. */
  usage(id: ContainerId): Promise<ResourceStatistics | null>;
  /** Undefined unless the container is running and has an image of its own. */
  controls(id: ContainerId): ContainerControls | undefined;
  /** Changes the limits of a running top-level container. If the kernel rejects them, restores the previous ones. */
  resize(id: ContainerId, limits: ContainerLimits): Promise<void>;
  /**
   * Removes unused images.
   * @param excluded references of images to keep
   * @returns the names of the removed images
   */
  pruneImages(excluded: readonly string[], needsRoom?: () => Promise<boolean>): Promise<readonly string[]>;
}

/** Serves the calls that launch containers without a task and the calls that attach to containers. */
export interface ContainerEndpoint {
  call(call: ContainerCall): Promise<CallReply>;
  /** Returns the standard streams of a container that was launched with `io`, or undefined. */
  streams(path: ContainerPath): ContainerStreams | undefined;
  /** Returns undefined unless the container is running and writes its output to its own sandbox. */
  attached(path: ContainerPath): AttachedContainer | undefined;
}

export interface AttachedContainer {
  /** Absolute path of the directory that contains `stdout` and `stderr`. */
  readonly sandbox: string;
  /** With a terminal, all output goes to `stdout`. */
  readonly hasTerminal: boolean;
  /** Undefined if the container has no input. */
  terminalInput(): TerminalInput | undefined;
}

export interface AgentStatus extends SupervisorSummary {
  readonly link: MasterLinkStatus;
  readonly recovering: boolean;
}

/** The response of `/tepui/v1/agent/state`. */
export type StatusResponse = AgentStatus & { readonly version: string };

/** Receives executor calls from the HTTP server. */
export interface ExecutorEndpoint {
  /**
   * @param stream for SUBSCRIBE, the stream that receives the events (the first one before the call resolves);
   * otherwise null
   */
  call(call: ExecutorCall, stream: ExecutorStream | null): Promise<CallReply>;
  /** The executor has closed its stream. */
  disconnected(streamId: string): void;
}

export interface ExecutorStream {
  /** Unique in this process. */
  readonly id: string;
  send(event: ExecutorEvent): void;
  /** Closes the stream from the agent's side, without a call to `disconnected`. */
  close(): void;
}

interface SettingsSource extends Pick<AgentOptions, "settings" | "issueToken"> {
  readonly runtime: Pick<Runtime, "name">;
  readonly sandboxes: Pick<Sandboxes, "absolute">;
  readonly volumes: Pick<Volumes, "absolute">;
}

/** Builds the supervisor's settings from the agent's options and the defaults. */
export function toSupervisorSettings(options: SettingsSource): SupervisorSettings {
  const { settings } = options;
  return {
    machineIdentity: settings.machineIdentity ?? { machineId: null, bootId: null },
    runtime: options.runtime.name,
    info: settings.info,
    ip: settings.ip,
    hostInterface: settings.hostInterface,
    architecture: settings.architecture,
    emulates: settings.emulates,
    port: settings.port,
    sandboxMount: settings.sandboxMount,
    gpus: settings.gpus?.length
      ? settings.gpus
      : Array.from({ length: countGpus(settings.info.resources) }, (_, index) => String(index)),
    gpuFile: settings.gpuFile,
    gpuSpecDirs: settings.gpuSpecDirs ?? [],
    knownIds: settings.knownIds,
    ...(options.issueToken === undefined ? {} : { issuesTokens: true }),
    sandboxRetentionMs: settings.sandboxRetentionMs ?? SANDBOX_RETENTION_MS,
    executorRegistrationMsMax: settings.executorRegistrationMsMax ?? EXECUTOR_REGISTRATION_MS_MAX,
    executorReregistrationMsMax: settings.executorReregistrationMsMax ?? EXECUTOR_REREGISTRATION_MS_MAX,
    absoluteSandbox: (path) => options.sandboxes.absolute(path),
    absoluteVolume: (path) => options.volumes.absolute(path),
  };
}
