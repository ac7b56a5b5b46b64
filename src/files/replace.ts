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

export function replaceFile(
  path: string,
  data: string | Uint8Array,
  options?: ReplaceOptions,
): Promise<void> {
  return replaceFiles({ [path]: data }, options);
}

/**
 * For files that belong together, such as a key and its certificate. All are written before the first is renamed, so a
 * full disk changes none of them.
 * @param files the contents by path
 */
export async function replaceFiles(
  files: Readonly<Record<string, string | Uint8Array>>,
  options: ReplaceOptions = {},
): Promise<void> {
  const { mode, isDurable = true } = options;
  const paths = Object.keys(files);
  try {
    for (const [path, data] of Object.entries(files))
      await writeFile(temporaryPath(path, options), data, { mode, flush: isDurable });
    for (const path of paths) await rename(temporaryPath(path, options), path);
  } catch (error) {
    for (const path of paths) await rm(temporaryPath(path, options), { force: true }).catch(() => undefined);
    throw error;
  }
  if (isDurable) for (const directory of new Set(paths.map(dirname))) await syncDir(directory);
}

/** Durably replaces `path` with a file that the caller has streamed to the same file system. */
export async function moveIntoPlace(temporary: string, path: string): Promise<void> {
  const file = await open(temporary, "r+");
  await file.sync().finally(() => file.close());
  await rename(temporary, path);
  await syncDir(dirname(path));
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
