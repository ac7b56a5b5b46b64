// Reads a scanned file, up to the size that it had then.
import { closeSync, read, readSync } from "node:fs";
import { promisify } from "node:util";
import { UPLOAD_SMALL_FILE_BYTES } from "../../../../../contract/uploads/limits.ts";
import { ChangedError, type LocalFile, openScanned } from "./scan.ts";

const READ_BYTES = 1024 * 1024;

export function isSmall({ stats }: LocalFile): boolean {
  return stats.size <= UPLOAD_SMALL_FILE_BYTES;
}

/** @returns undefined if the file has been removed or replaced */
export function readSmall(file: LocalFile): Buffer | undefined {
  const fd = openScanned(file);
  if (fd === undefined) return undefined;
  try {
    const buffer = Buffer.allocUnsafe(file.stats.size);
    let size = 0;
    for (let count = -1; count !== 0 && size < buffer.length; size += count)
      count = readSync(fd, buffer, size, buffer.length - size, size);
    return buffer.subarray(0, size);
  } finally {
    closeSync(fd);
  }
}

/** Yields exactly the scanned size. @throws ChangedError */
export async function* readLarge(file: LocalFile): AsyncGenerator<Buffer> {
  const fd = openScanned(file);
  if (fd === undefined) throw new ChangedError(file.path);
  try {
    for (let left = file.stats.size; left > 0;) {
      const buffer = Buffer.allocUnsafe(Math.min(left, READ_BYTES));
      const { bytesRead } = await promisify(read)(fd, buffer, 0, buffer.length, null);
      if (bytesRead === 0) throw new ChangedError(file.path);
      left -= bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    closeSync(fd);
  }
}
