// Empties a directory whose contents are untrusted: symlinks, concurrent renames, trees of any depth. All operations
// are relative to open directory handles, and symlinks are never followed.
import { constants } from "node:fs";
import { type FileHandle, open, readdir, rename, rmdir, unlink } from "node:fs/promises";
import { hasCode } from "../../kernel/errors.ts";
import { VOLUME_EMPTYING_ROUNDS_MAX } from "../limits.ts";

const DIR_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** Name prefix for a nested directory that is moved to the top level to be emptied. */
const MOVED_PREFIX = ".tepui-removed-";

/**
 * Nested directories are moved to the top level before they are emptied, so at most two directories are open and no
 * deep path is resolved. After a failure, another call removes the rest. The result is durable when the promise
 * resolves.
 */
export async function emptyDir(path: string): Promise<void> {
  const top = await open(path, DIR_FLAGS);
  try {
    const state = { top, device: (await top.stat()).dev, moved: 0 };
    for (let round = 0; (await readdir(dirPath(top))).length > 0; round++) {
      const removed = await removeEntries(state, top);
      if (removed === 0 || round >= VOLUME_EMPTYING_ROUNDS_MAX)
        throw new Error("an entry in the directory cannot be removed");
    }
    await top.sync();
  } finally {
    await top.close();
  }
}

interface RemovalState {
  readonly top: FileHandle;
  /** Entries on another device are foreign mounts and are never touched. */
  readonly device: number;
  moved: number;
}

/**
 * Handles names as bytes, because they need not be valid UTF-8.
 * @returns the number of entries removed or moved
 */
async function removeEntries(state: RemovalState, dir: FileHandle): Promise<number> {
  let removed = 0;
  for (const name of await readdir(dirPath(dir), { encoding: "buffer" })) {
    const path = Buffer.concat([Buffer.from(`${dirPath(dir)}/`), name]);
    if (await removeEntry(state, dir, path)) removed++;
  }
  return removed;
}

async function removeEntry(state: RemovalState, dir: FileHandle, path: Buffer): Promise<boolean> {
  try {
    await unlink(path);
    return true;
  } catch (error) {
    if (hasCode(error, "ENOENT")) return false;
    if (!hasCode(error, "EISDIR", "EPERM")) throw error;
    return dir === state.top ? await removeDir(state, path, error) : await moveUp(state, path);
  }
}

/** @param unlinkError the error from the attempt to remove it as a file */
async function removeDir(state: RemovalState, path: Buffer, unlinkError: unknown): Promise<boolean> {
  const dir = await open(path, DIR_FLAGS).catch((error: unknown) => {
    throw hasCode(error, "ENOTDIR", "ELOOP") ? unlinkError : error;
  });
  try {
    if ((await dir.stat()).dev !== state.device) throw new Error("the directory contains a mount point");
    await removeEntries(state, dir);
  } finally {
    await dir.close();
  }
  await rmdir(path);
  return true;
}

async function moveUp(state: RemovalState, path: Buffer): Promise<boolean> {
  for (;;) {
    const to = `${dirPath(state.top)}/${MOVED_PREFIX}${state.moved++}`;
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
export function dirPath(dir: FileHandle): string {
  return `/proc/self/fd/${dir.fd}`;
}
