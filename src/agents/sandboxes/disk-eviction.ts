// Stops the container that is filling the agent's disk, before the other tasks and the daemons run out of space.
import { DISK_FULL_BYTES } from "../../contract/limits.ts";
import type { DiskStatus } from "../../contract/metrics/disk-pressure.ts";
import type { ContainerId } from "../../kernel/ids.ts";
import type { ContainerRecord } from "../checkpoints/records.ts";
import { EVICTION_CHECK_MS, EVICTION_HORIZON_MS } from "../limits.ts";
import type { Volumes } from "../ports.ts";
import type { Core } from "../supervisor/core.ts";
import { tasksWithin } from "../views/agent-state.ts";
import { allocatedDiskMb, type DiskWatchOptions, MEBIBYTE } from "./disk-watch.ts";

export interface EvictionOptions extends Omit<DiskWatchOptions, "onExceeded"> {
  readonly diskStatus: () => DiskStatus | null;
  readonly volumes: Pick<Volumes, "usage">;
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
    const [disk, atMs] = [diskStatus(), clock.monotonicMs()];
    if (disk === null) return;
    const mustMeasure = isUrgent(disk, atMs);
    before = { freeBytes: disk.freeBytes, atMs };
    if (!mustMeasure) return;
    nextFullCheckMs = atMs + options.intervalMs;
    const earlier = measured;
    measured = await measureAll(core, options);
    for (const [id, { total }] of isStopped ? [] : offenders(earlier, measured, disk).slice(0, 1)) {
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

async function measureAll(core: Core, options: EvictionOptions): Promise<Map<ContainerId, Excess>> {
  const all = new Map<ContainerId, Excess>();
  for (const container of [...core.containers.values()]) {
    if (container.phase !== "running" || container.ending !== null || container.spec.inside !== undefined)
      continue;
    const excess = await measure(core, container, options).catch(() => undefined);
    if (excess !== undefined) all.set(container.containerId, excess);
  }
  return all;
}

async function measure(core: Core, container: ContainerRecord, options: EvictionOptions): Promise<Excess> {
  const { runtime, volumes, clock } = options;
  const own =
    ((await runtime.diskUsage?.(container.spec)) ?? 0) - allocatedDiskMb(core, container) * MEBIBYTE;
  let inVolumes = -persistentMb(core, container) * MEBIBYTE;
  for (const path of container.volumes ?? []) inVolumes += (await volumes.usage?.(path)) ?? 0;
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
