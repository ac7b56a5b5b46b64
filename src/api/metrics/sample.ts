// A sample of a master's measurements, from which both metric formats are rendered. It uses running counts only and
// never iterates over agents or tasks.

import type { BackupCounts, BackupStatus } from "../../contract/metrics/backup-status.ts";
import type { CallTimes } from "../../contract/metrics/call-times.ts";
import type { DiskSpace } from "../../contract/metrics/disk-space.ts";
import type { MachineLoad } from "../../contract/metrics/machine.ts";
import type { HistogramSnapshot } from "../../kernel/histogram.ts";
import type { FrameworkId, RoleName } from "../../kernel/ids.ts";
import type { ClusterCounts } from "../../master/metrics/cluster-counts.ts";
import { SCALARS, type Scalar, type Scalars } from "../../master/metrics/scalar-sums.ts";
import type { MasterMetrics } from "../../master/metrics/types.ts";
import type { MasterStatus } from "../../master/types.ts";
import type { Expiry } from "../../state/health/expiries.ts";
import type { ClusterState } from "../../state/model.ts";

export interface MetricsSample {
  readonly isLeader: boolean;
  readonly uptimeMs: number;
  /** Wall-clock time. */
  readonly nowMs: number;
  readonly version: string;
  readonly status: MasterStatus;
  readonly state: ClusterState;
  readonly counts: ClusterCounts;
  readonly runtime: MasterMetrics;
  readonly usage: Usage;
  readonly calls: CallTimes;
  readonly operatorStreams: number;
  /** Bytes queued for slow clients. */
  readonly unreadBytes: number;
  readonly machine: MachineLoad;
  /** The disk that holds the log, or null if unknown. */
  readonly disk: DiskSpace | null;
  readonly threadMonitor: ThreadMonitor | null;
  /** How often this master has exited on a fatal error, by cause. */
  readonly failures: Readonly<Record<string, number>>;
  /** Certificates and tokens that expire soon. */
  readonly expiries: readonly Expiry[];
  readonly backup: BackupStatus | null;
  readonly volumeBackups: BackupCounts;
}

/** Measurements of the master's main thread. */
export interface ThreadMonitor {
  /** The event-loop lag. */
  lag(): HistogramSnapshot;
  /** How often the wall clock jumped by a second or more. */
  clockJumps(): number;
}

/** All amounts are in thousandths. */
export interface Usage {
  /** Used by tasks and executors, excluding offers. */
  readonly used: Scalars;
  readonly usedRevocable: Scalars;
  /** Allocated and offered resources, by framework and by role. A role includes its descendants. */
  readonly frameworks: ReadonlyMap<FrameworkId, Scalars>;
  readonly roles: ReadonlyMap<RoleName, Scalars>;
}

/** Sums the allocator's totals for each role and for each framework in a role. */
export function usageOf({ allocator }: ClusterState, { offers }: ClusterCounts): Usage {
  const [held, revocable] = [zeroScalars(), zeroScalars()];
  const roles = new Map<RoleName, Scalars>();
  for (const [role, entry] of allocator.roles) {
    roles.set(role, scalarsOf(entry.allocated));
    if (role.includes("/")) continue;
    addTo(held, entry.allocated);
    addTo(revocable, entry.revocable);
  }
  const frameworks = new Map<FrameworkId, Scalars>();
  for (const { frameworkId, allocated } of allocator.clients.values()) {
    const sums = frameworks.get(frameworkId) ?? zeroScalars();
    frameworks.set(frameworkId, sums);
    addTo(sums, allocated);
  }
  const { nonRevocable: offeredNonRevocable, revocable: offeredRevocable } = offers.held;
  return {
    used: mapScalars((name) => Math.max(0, held[name] - revocable[name] - offeredNonRevocable[name])),
    usedRevocable: mapScalars((name) => Math.max(0, revocable[name] - offeredRevocable[name])),
    frameworks,
    roles,
  };
}

export function scalarsOf(amounts: ReadonlyMap<string, number>): Scalars {
  return mapScalars((name) => amounts.get(name) ?? 0);
}

function mapScalars(amountOf: (name: Scalar) => number): Scalars {
  return { cpus: amountOf("cpus"), gpus: amountOf("gpus"), mem: amountOf("mem"), disk: amountOf("disk") };
}

function zeroScalars(): Scalars {
  return mapScalars(() => 0);
}

function addTo(sums: Scalars, amounts: ReadonlyMap<string, number>): void {
  for (const name of SCALARS) sums[name] += amounts.get(name) ?? 0;
}
