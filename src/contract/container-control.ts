// The agent routes that act on one running container, which the query parameter `container` names.
import type { ResourceStatistics } from "./types.ts";

export const CONTROL_PATHS = {
  signal: "/tepui/v1/agent/container/signal",
  pause: "/tepui/v1/agent/container/pause",
  resume: "/tepui/v1/agent/container/resume",
  limits: "/tepui/v1/agent/container/limits",
  processes: "/tepui/v1/agent/container/processes",
  statistics: "/tepui/v1/agent/container/statistics",
} as const;

/** New hard limits. An absent limit stays as it is, and 0 removes it. The task's resources do not change. */
export type LimitChange = {
  readonly cpuQuotaMillis?: number;
  readonly memoryBytes?: number;
  readonly pids?: number;
};

/** Ids are those of the agent's machine. */
export interface ContainerProcess {
  readonly pid: number;
  readonly parent: number;
  readonly uid: number;
  /** One letter, as in proc_pid_stat(5). */
  readonly state: string;
  readonly name: string;
  readonly argv: readonly string[];
  /** Such as `pts/0`; null without a terminal. */
  readonly terminal: string | null;
  readonly ageSeconds: number;
  readonly cpuSeconds: number;
  readonly virtualBytes: number;
  readonly residentBytes: number;
  /** The resident memory as a share of the machine's, from 0 to 1. */
  readonly memoryShare: number;
}

export interface InterfaceCounters {
  readonly bytes: number;
  readonly packets: number;
  readonly errors: number;
  readonly dropped: number;
}

export interface DiskCounters {
  readonly major: number;
  readonly minor: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
}

export interface ContainerStatistics {
  readonly usage: ResourceStatistics;
  /** The part of the page cache that the kernel reclaims first. */
  readonly inactiveFileBytes: number;
  /** By name, without loopback. Empty on the host's network. */
  readonly interfaces: Readonly<Record<string, Readonly<Record<"received" | "sent", InterfaceCounters>>>>;
  readonly disks: readonly DiskCounters[];
  /** `cpuSeconds` is the sum over all CPUs, idle time included. */
  readonly host: { readonly cpus: number; readonly cpuSeconds: number; readonly memoryBytes: number };
}
