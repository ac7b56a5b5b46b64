// Classifies the free space and inodes of the disk that holds a data directory.
import {
  DISK_FULL_BYTES,
  DISK_FULL_INODE_FRACTION,
  DISK_FULL_INODES,
  DISK_LOW_BYTES,
  DISK_LOW_FRACTION,
  DISK_LOW_INODES,
  DISK_RECOVERY_FACTOR,
} from "../limits.ts";
import { type DiskSpace, measureDisk } from "./disk-space.ts";
import type { DiskPressure, DiskStatus } from "./disk-status.ts";

export type { DiskPressure, DiskStatus };

/** Anything unknown counts as none. */
export function parseDiskPressure(value: unknown): DiskPressure {
  return value === "low" || value === "full" ? value : "none";
}

/** @param previous leaving a level takes more free space than entering it, so a disk at a threshold does not flap */
export function diskPressureOf(space: DiskSpace, previous: DiskPressure = "none"): DiskPressure {
  const low = Math.min(space.sizeBytes * DISK_LOW_FRACTION, DISK_LOW_BYTES);
  const ofSpace = levelOf(space.freeBytes, { low, full: DISK_FULL_BYTES }, previous);
  const ofInodes = inodePressureOf(space, previous);
  return ofSpace === "full" || ofInodes === "none" ? ofSpace : ofInodes;
}

export function inodePressureOf({ inodes }: DiskSpace, previous: DiskPressure = "none"): DiskPressure {
  if (inodes === undefined) return "none";
  const low = Math.min(inodes.total * DISK_LOW_FRACTION, DISK_LOW_INODES);
  const full = Math.min(inodes.total * DISK_FULL_INODE_FRACTION, DISK_FULL_INODES);
  return levelOf(inodes.free, { low, full }, previous);
}

function levelOf(free: number, below: Record<"low" | "full", number>, previous: DiskPressure): DiskPressure {
  if (free < below.full * (previous === "full" ? DISK_RECOVERY_FACTOR : 1)) return "full";
  return free < below.low * (previous === "none" ? 1 : DISK_RECOVERY_FACTOR) ? "low" : "none";
}

/**
 * Returns a function that gives the latest measurement and starts the next one. A hung disk therefore delays no caller,
 * and occupies only one thread.
 */
export function createDiskGauge(directory: string): () => DiskStatus | null {
  let latest: DiskStatus | null = null;
  let isMeasuring = false;
  async function measure(): Promise<void> {
    isMeasuring = true;
    const space = await measureDisk(directory).catch(() => null);
    latest = space && { ...space, pressure: diskPressureOf(space, latest?.pressure) };
    isMeasuring = false;
  }
  void measure();
  return () => {
    if (!isMeasuring) void measure();
    return latest;
  };
}
