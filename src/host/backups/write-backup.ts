// Writes one backup of a running master's log.
import { mkdir, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { exportLog } from "../log-tools/export-import.ts";
import { PRIVATE_DIR_MODE } from "../node/disk.ts";
import { BACKUP_RESERVE_BYTES_MAX, BACKUP_RESERVE_BYTES_MIN, BACKUP_RESERVE_FRACTION } from "./limits.ts";

export interface BackupRequest {
  readonly dataDirectory: string;
  readonly file: string;
}

type Measure = (directory: string) => Promise<Record<"bsize" | "blocks" | "bavail", number>>;

/**
 * Omits the archive, which a restore does not need, and which would make every backup up to gigabytes larger.
 * Checks the free space before each chunk, because the log may share the disk, and a master exits when it is full.
 */
export async function writeBackup(
  { dataDirectory, file }: BackupRequest,
  measure: Measure = statfs,
): Promise<void> {
  const directory = dirname(file);
  await mkdir(directory, { recursive: true, mode: PRIVATE_DIR_MODE });
  const beforeWrite = async (bytes: number): Promise<void> => {
    const { bsize, blocks, bavail } = await measure(directory);
    // Some network file systems report no size.
    if (blocks === 0) return;
    const share = Math.min(blocks * bsize * BACKUP_RESERVE_FRACTION, BACKUP_RESERVE_BYTES_MAX);
    const reserve = Math.max(share, BACKUP_RESERVE_BYTES_MIN);
    if (bavail * bsize - bytes < reserve)
      throw new Error(`less than ${Math.round(reserve / 1024 ** 2)} MiB would remain free in ${directory}`);
  };
  await exportLog(dataDirectory, file, undefined, true, { omitsArchive: true, beforeWrite });
}
