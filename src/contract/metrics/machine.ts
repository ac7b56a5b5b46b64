// Host metrics, shared by masters and agents.
import { availableParallelism, freemem, loadavg, totalmem } from "node:os";
import { type DiskSpace, measureDisk } from "./disk-space.ts";
import { gauge, type MetricFamily } from "./metric.ts";

/** Timeout for statfs, which never returns on a hung disk. Milliseconds. */
const STATFS_TIMEOUT_MS = 500;

/** In Mesos' units: CPUs, bytes, and the 1, 5 and 15 minute load averages. */
export interface MachineLoad {
  readonly cpus: number;
  readonly memTotalBytes: number;
  readonly memFreeBytes: number;
  readonly load: readonly number[];
}

export function machineLoad(): MachineLoad {
  return {
    cpus: availableParallelism(),
    memTotalBytes: totalmem(),
    memFreeBytes: freemem(),
    load: loadavg(),
  };
}

/** Returns the space of the file system that contains the directory, or null on an error or timeout. */
export async function diskSpace(dir: string): Promise<DiskSpace | null> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<null>((resolve) => {
    timer = setTimeout(() => resolve(null), STATFS_TIMEOUT_MS);
  });
  const lookup = measureDisk(dir).catch(() => null);
  const space = await Promise.race([lookup, timeout]);
  clearTimeout(timer);
  return space;
}

export function machineMetrics({
  cpus,
  load,
  memFreeBytes,
  memTotalBytes,
}: MachineLoad): Readonly<Record<string, number>> {
  const [load1 = 0, load5 = 0, load15 = 0] = load;
  return {
    "system/cpus_total": cpus,
    "system/load_1min": load1,
    "system/load_5min": load5,
    "system/load_15min": load15,
    "system/mem_free_bytes": memFreeBytes,
    "system/mem_total_bytes": memTotalBytes,
  };
}

/** @param disk the file system of the data directory */
export function machinePrometheusMetrics(
  { cpus, load, memFreeBytes, memTotalBytes }: MachineLoad,
  disk: DiskSpace | null,
): readonly MetricFamily[] {
  const [load1 = 0, load5 = 0, load15 = 0] = load;
  return [
    gauge("tepui_machine_cpus", "Number of CPUs of this machine.", cpus),
    gauge("tepui_machine_load", "Load average of this machine.", [
      [{ minutes: "1" }, load1],
      [{ minutes: "5" }, load5],
      [{ minutes: "15" }, load15],
    ]),
    gauge("tepui_machine_memory_bytes", "Total memory of this machine.", memTotalBytes),
    gauge("tepui_machine_memory_free_bytes", "Free memory of this machine.", memFreeBytes),
    ...(disk === null ? [] : diskMetrics(disk)),
  ];
}

function diskMetrics({ sizeBytes, freeBytes, inodes }: DiskSpace): readonly MetricFamily[] {
  const subject = "the file system that holds the data directory";
  const space = [
    gauge("tepui_disk_size_bytes", `Size of ${subject}.`, sizeBytes),
    gauge("tepui_disk_free_bytes", `Free space on ${subject}.`, freeBytes),
  ];
  if (inodes === undefined) return space;
  return [
    ...space,
    gauge("tepui_disk_inodes", `Inodes of ${subject}.`, inodes.total),
    gauge("tepui_disk_free_inodes", `Free inodes of ${subject}.`, inodes.free),
  ];
}
