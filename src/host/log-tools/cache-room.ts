// Makes the history cache give way on a nearly full disk.
import { DISK_FULL_BYTES } from "../../contract/limits.ts";
import { inodePressureOf } from "../../contract/metrics/disk-pressure.ts";
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import { type CacheOptions, SegmentCache } from "../../history/index.ts";
import { compressors } from "../node/compression.ts";
import { createNodeDisk } from "../node/disk.ts";

/** Twice the free space at which the log archive is shortened, because the archive cannot be rebuilt. */
const FREE_BYTES_MIN = 4 * DISK_FULL_BYTES;

export function openHistoryCache(directory: string, options: CacheOptions = {}): Promise<SegmentCache> {
  const spareBytes = () => spareBytesOf(directory);
  return SegmentCache.open(createNodeDisk(directory), compressors(), { spareBytes, ...options });
}

/** A reader may have the cache open. It rebuilds the files that it misses. */
export async function trimHistoryCache(directory: string): Promise<void> {
  if ((await spareBytesOf(directory)) < 0) await (await openHistoryCache(directory)).trim();
}

async function spareBytesOf(directory: string): Promise<number> {
  const space = await measureDisk(directory).catch(() => null);
  if (space === null) return Infinity;
  return inodePressureOf(space) === "full" ? -Infinity : space.freeBytes - FREE_BYTES_MIN;
}
