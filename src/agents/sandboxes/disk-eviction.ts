// Stops the container that is filling the agent's disk, before the other tasks and the daemons run out of space.
import { DISK_FULL_BYTES } from "../../contract/limits.ts";
import { type DiskStatus, diskPressureOf } from "../../contract/metrics/disk-pressure.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { Clock, Logger } from "../../kernel/ports.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { EVICTION_CHECK_MS, EVICTION_HORIZON_MS, EVICTION_MEASURE_MS_MAX } from "../limits.ts";
import { type Core, tasksIn } from "../supervisor/core.ts";
import { untilTimeout } from "../until-aborted.ts";
import { tasksWithin } from "../views/agent-state.ts";
import {
  allocatedDiskMb,
  type DiskPorts,
  MEBIBYTE,
  namespaceOfContainer,
  runningContainers,
} from "./disk-consumers.ts";

export interface EvictionOptions extends DiskPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  /** How often a full disk is measured although nothing grows. */
  readonly intervalMs: number;
  readonly diskStatus: () => DiskStatus | null;
  readonly onEvicted: (id: ContainerId, reason: string) => void;
}

/** In bytes beyond the container's allocation. */
interface Excess {
  /** Of its sandbox and writable layer. */
  readonly own: number;
  /** Includes its volumes. */
  readonly total: number;
  readonly atMs: number;
}

/** @returns a function that stops the watch */
export function evictOnDiskPressure(core: Core, options: EvictionOptions): () => void {
  const { clock, diskStatus, logger } = options;
  let before: { readonly freeBytes: number; readonly atMs: number } | undefined;
  let measured = new Map<ContainerId, Excess>();
  const measureAll = createMeasurer(core, options);
  let nextFullCheckMs = 0;
  let isStopped = false;

  /** Measuring reads every directory, so a disk that is low but stable is left alone. */
  function isUrgent({ freeBytes, pressure }: DiskStatus, atMs: number): boolean {
    if (pressure === "full" && atMs >= nextFullCheckMs) return true;
    return (
      pressure !== "none" &&
      before !== undefined &&
      fillsSoon(before.freeBytes - freeBytes, atMs - before.atMs, freeBytes)
    );
  }

  async function check(): Promise<void> {
    const disk = withoutInodes(diskStatus());
    const atMs = clock.monotonicMs();
    if (disk === null) return;
    const mustMeasure = isUrgent(disk, atMs);
    before = { freeBytes: disk.freeBytes, atMs };
    if (!mustMeasure) return;
    nextFullCheckMs = atMs + options.intervalMs;
    const latest = await measureAll();
    const worst = offenders(measured, latest, disk).slice(0, 1);
    measured = new Map([...measured, ...latest].filter(([id]) => core.containers.has(id)));
    for (const [id, { total }] of isStopped ? [] : worst) {
      logger.warn("stopping the container that fills the disk", {
        id,
        excessBytes: total,
        freeBytes: disk.freeBytes,
      });
      options.onEvicted(id, evictionReason(total, disk));
    }
  }

  const round = async (): Promise<void> => {
    await check();
    if (!isStopped) timer = clock.after(EVICTION_CHECK_MS, () => void round());
  };
  let timer = clock.after(EVICTION_CHECK_MS, () => void round());
  return () => {
    isStopped = true;
    timer.cancel();
  };
}

/** A large container is not to blame for a shortage of inodes. */
function withoutInodes(disk: DiskStatus | null): DiskStatus | null {
  if (disk?.inodes === undefined) return disk;
  const space = { sizeBytes: disk.sizeBytes, freeBytes: disk.freeBytes };
  return { ...space, pressure: diskPressureOf(space, disk.pressure) };
}

function fillsSoon(grownBytes: number, elapsedMs: number, freeBytes: number): boolean {
  return grownBytes >= MEBIBYTE && grownBytes * EVICTION_HORIZON_MS > freeBytes * elapsedMs;
}

/** Worst first. On a full disk nothing can grow, so a container also offends if its removal would end that. */
function offenders(
  earlier: ReadonlyMap<ContainerId, Excess>,
  now: ReadonlyMap<ContainerId, Excess>,
  disk: DiskStatus,
) {
  const offends = ([id, { own, total, atMs }]: readonly [ContainerId, Excess]): boolean => {
    const last = earlier.get(id);
    if (disk.pressure === "full" && own >= DISK_FULL_BYTES) return true;
    return total > 0 && last !== undefined && fillsSoon(total - last.total, atMs - last.atMs, disk.freeBytes);
  };
  return [...now].filter(offends).sort(([, a], [, b]) => b.total - a.total);
}

/** Measures the namespaces concurrently. The results of one that takes too long go into a later call. */
function createMeasurer(core: Core, options: EvictionOptions): () => Promise<Map<ContainerId, Excess>> {
  const busy = new Set<string>();
  let results = new Map<ContainerId, Excess>();
  async function measureNamespace([namespace, containers]: readonly [string, readonly ContainerRecord[]]) {
    if (busy.has(namespace)) return;
    busy.add(namespace);
    for (const container of containers) {
      const excess = await measure(core, container, options).catch(() => undefined);
      if (excess !== undefined) results.set(container.containerId, excess);
    }
    busy.delete(namespace);
  }
  return async () => {
    const groups = Map.groupBy(runningContainers(core), (each) => namespaceOfContainer(core, each));
    await untilTimeout(
      Promise.all([...groups].map(measureNamespace)),
      options.clock,
      EVICTION_MEASURE_MS_MAX,
    );
    const finished = results;
    results = new Map();
    return finished;
  };
}

async function measure(core: Core, container: ContainerRecord, options: EvictionOptions): Promise<Excess> {
  const { runtime, volumes, clock } = options;
  const own =
    ((await runtime.diskUsage?.(container.spec)) ?? 0) - allocatedDiskMb(core, container) * MEBIBYTE;
  let inVolumes = -persistentMb(core, container) * MEBIBYTE;
  const ofTasks = tasksIn(core, container.containerId).flatMap((task) => task.volumes ?? []);
  for (const path of new Set([...(container.volumes ?? []), ...ofTasks])) {
    if (core.volumes.get(path)?.rbd !== undefined) continue;
    const namedMb = core.volumes.get(path)?.named?.limitMb ?? 0;
    inVolumes += ((await volumes.usage?.(path)) ?? 0) - namedMb * MEBIBYTE;
  }
  return { own, total: Math.max(0, own) + Math.max(0, inVolumes), atMs: clock.monotonicMs() };
}

function persistentMb(core: Core, { containerId }: ContainerRecord): number {
  const resources = tasksWithin(core, containerId).flatMap(({ info }) => info.resources ?? []);
  return resources.reduce((sum, { disk, scalar }) => sum + (disk?.persistence ? (scalar?.value ?? 0) : 0), 0);
}

function evictionReason(excessBytes: number, { freeBytes }: DiskStatus): string {
  const [excess, free] = [excessBytes, freeBytes].map((bytes) => Math.ceil(bytes / MEBIBYTE));
  return `Evicted: the agent's disk has only ${free} MB free, and the container uses ${excess} MB more than it has allocated`;
}
