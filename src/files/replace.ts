// Replaces a file by rename, so that a reader finds the old or the new content, and never a part.

import { closeSync, constants, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { mkdir, open, realpath, rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";

/** The SDK also runs on Windows. */
const CAN_SYNC_DIRECTORIES = process.platform !== "win32";

interface ReplaceOptions {
  /** Default: 0o666, less the umask. */
  readonly mode?: number;
  /** False skips the fsync, for a file that its owner writes again after a power loss. Default: true. */
  readonly isDurable?: boolean;
  /** Several processes may write the file, so each needs a temporary file of its own. */
  readonly isShared?: boolean;
}

export async function replaceFile(
  path: string,
  data: string | Uint8Array,
  options: ReplaceOptions = {},
): Promise<void> {
  const { mode, isDurable = true } = options;
  const temporary = temporaryPath(path, options);
  try {
    await writeFile(temporary, data, { mode, flush: isDurable });
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
  if (isDurable) await syncDir(dirname(path));
}

export function replaceFileSync(path: string, data: string | Uint8Array, options: ReplaceOptions = {}): void {
  const { mode, isDurable = true } = options;
  const temporary = temporaryPath(path, options);
  try {
    writeFileSync(temporary, data, { mode, flush: isDurable });
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  if (!isDurable || !CAN_SYNC_DIRECTORIES) return;
  const directory = openSync(dirname(path), "r");
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/** For a user's configuration, which may have credentials and may be a symlink. */
export async function writePrivately(path: string, text: string): Promise<void> {
  const target = await realpath(path).catch(() => path);
  await mkdir(dirname(target), { recursive: true, mode: 0o700 });
  await replaceFile(target, text, { mode: 0o600, isShared: true });
}

export async function syncDir(path: string): Promise<void> {
  if (!CAN_SYNC_DIRECTORIES) return;
  const directory = await open(path, constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

function temporaryPath(path: string, { isShared }: ReplaceOptions): string {
  return isShared === true ? `${path}.${process.pid}.tmp` : `${path}.tmp`;
}
