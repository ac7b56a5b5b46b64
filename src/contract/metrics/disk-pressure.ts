// Classifies the free space of the disk that holds a data directory.
import { statfs } from "node:fs/promises";
import { DISK_FULL_BYTES, DISK_LOW_BYTES, DISK_LOW_FRACTION, DISK_RECOVERY_FACTOR } from "../limits.ts";
import type { DiskSpace } from "./machine.ts";

export type DiskPressure = "none" | "low" | "full";

export interface DiskStatus extends DiskSpace {
  readonly pressure: DiskPressure;
}

/** Anything unknown counts as none, because older releases report nothing. */
export function parseDiskPressure(value: unknown): DiskPressure {
  return value === "low" || value === "full" ? value : "none";
}

/** @param previous leaving a level takes more free space than entering it, so a disk at a threshold does not flap */
export function diskPressureOf({ freeBytes, sizeBytes }: DiskSpace, previous: DiskPressure = "none") {
  if (freeBytes < DISK_FULL_BYTES * (previous === "full" ? DISK_RECOVERY_FACTOR : 1)) return "full";
  const lowBytes = Math.min(sizeBytes * DISK_LOW_FRACTION, DISK_LOW_BYTES);
  return freeBytes < lowBytes * (previous === "none" ? 1 : DISK_RECOVERY_FACTOR) ? "low" : "none";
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
    const stats = await statfs(directory).catch(() => null);
    const space = stats && { sizeBytes: stats.blocks * stats.bsize, freeBytes: stats.bavail * stats.bsize };
    latest = space && { ...space, pressure: diskPressureOf(space, latest?.pressure) };
    isMeasuring = false;
  }
  void measure();
  return () => {
    if (!isMeasuring) void measure();
    return latest;
  };
}
