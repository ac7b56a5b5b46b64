// Empties a directory whose contents are untrusted: symlinks, concurrent renames, trees of any depth. All operations
// are relative to open directory handles, and symlinks are never followed.
import { constants } from "node:fs";
import { type FileHandle, open, readdir, rename, rmdir, unlink } from "node:fs/promises";
import { VOLUME_EMPTYING_ROUNDS_MAX } from "../limits.ts";

const FOLDER_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** Name prefix for a nested directory that is moved to the top level to be emptied. */
const MOVED_PREFIX = ".tepui-removed-";

/**
 * Nested directories are moved to the top level before they are emptied, so at most two directories are open and no
 * deep path is resolved. After a failure, another call removes the rest. The result is durable when the promise
 * resolves.
 */
export async function emptyFolder(path: string): Promise<void> {
  const top = await open(path, FOLDER_FLAGS);
  try {
    const emptying = { top, device: (await top.stat()).dev, moved: 0 };
    for (let round = 0; (await readdir(folderPath(top))).length > 0; round++) {
      const removed = await removeEntries(emptying, top);
      if (removed === 0 || round >= VOLUME_EMPTYING_ROUNDS_MAX)
        throw new Error("an entry in the directory cannot be removed");
    }
    await top.sync();
  } finally {
    await top.close();
  }
}

interface Emptying {
  readonly top: FileHandle;
  /** Entries on another device are foreign mounts and are never touched. */
  readonly device: number;
  moved: number;
}

/**
 * Handles names as bytes, because they need not be valid UTF-8.
 * @returns the number of entries removed or moved
 */
async function removeEntries(emptying: Emptying, folder: FileHandle): Promise<number> {
  let removed = 0;
  for (const name of await readdir(folderPath(folder), { encoding: "buffer" })) {
    const path = Buffer.concat([Buffer.from(`${folderPath(folder)}/`), name]);
    if (await removeEntry(emptying, folder, path)) removed++;
  }
  return removed;
}

async function removeEntry(emptying: Emptying, folder: FileHandle, path: Buffer): Promise<boolean> {
  try {
    await unlink(path);
    return true;
  } catch (error) {
    if (hasCode(error, "ENOENT")) return false;
    if (!hasCode(error, "EISDIR", "EPERM")) throw error;
    return folder === emptying.top ? await removeFolder(emptying, path, error) : await moveUp(emptying, path);
  }
}

/** @param unlinkError the error from the attempt to remove it as a file */
async function removeFolder(emptying: Emptying, path: Buffer, asFile: unknown): Promise<boolean> {
  const folder = await open(path, FOLDER_FLAGS).catch((error: unknown) => {
    throw hasCode(error, "ENOTDIR", "ELOOP") ? asFile : error;
  });
  try {
    if ((await folder.stat()).dev !== emptying.device)
      throw new Error("the directory contains a mount point");
    await removeEntries(emptying, folder);
  } finally {
    await folder.close();
  }
  await rmdir(path);
  return true;
}

async function moveUp(emptying: Emptying, path: Buffer): Promise<boolean> {
  for (;;) {
    const to = `${folderPath(emptying.top)}/${MOVED_PREFIX}${emptying.moved++}`;
    try {
      await rename(path, to);
      return true;
    } catch (error) {
      // The name is taken by the task's data or by an earlier attempt: try the next one.
      if (!hasCode(error, "ENOTEMPTY", "EEXIST", "ENOTDIR")) throw error;
    }
  }
}

/** Returns a path that refers to the open directory even if it has been moved. */
function folderPath(folder: FileHandle): string {
  return `/proc/self/fd/${folder.fd}`;
}

export function hasCode(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && "code" in error && codes.includes(String(error.code));
}
