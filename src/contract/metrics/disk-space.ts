// Measures a file system. It is out of room when either its space or its inodes are used up.
import { statfs } from "node:fs/promises";
import type { DiskSpace } from "./disk-status.ts";

export type { DiskSpace };

export async function measureDisk(directory: string): Promise<DiskSpace> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(directory);
  return {
    sizeBytes: blocks * bsize,
    freeBytes: bavail * bsize,
    ...(files > 0 && { inodes: { total: files, free: ffree } }),
  };
}

/** Of the space or of the inodes, whichever is smaller. */
export function freeFractionOf({ sizeBytes, freeBytes, inodes }: DiskSpace): number {
  return Math.min(
    sizeBytes === 0 ? 1 : freeBytes / sizeBytes,
    inodes === undefined ? 1 : inodes.free / inodes.total,
  );
}
