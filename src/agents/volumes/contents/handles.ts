// Names files relative to open directories, as the *at system calls do. Names are bytes, which need not be UTF-8.
import { constants } from "node:fs";
import { type FileHandle, lstat, open } from "node:fs/promises";
import { orElse } from "../../expected-errors.ts";

export const DIR_MODE = 0o755;
export const PERMISSION_BITS = 0o7777;

/** The path of an open inode, or of a name in an open directory. */
export function inside({ fd }: FileHandle, name?: string | Buffer): Buffer {
  const own = Buffer.from(`/proc/self/fd/${fd}`);
  return name === undefined ? own : childOf(own, name);
}

export function childOf(directory: Buffer, name: string | Buffer): Buffer {
  return Buffer.concat([directory, Buffer.from("/"), Buffer.from(name)]);
}

/** Returns undefined if the path is not a directory. A symlink is not followed. */
export async function withDirectory<T>(
  path: Buffer,
  use: (dir: FileHandle) => Promise<T>,
): Promise<T | undefined> {
  const flags = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
  const dir = await open(path, flags).catch(orElse(undefined, "ENOENT", "ENOTDIR", "ELOOP"));
  return dir && (await use(dir).finally(() => dir.close()));
}

/** An unreadable path is an error, because it must not be taken for a missing one. */
export function exists(path: string | Buffer): Promise<boolean> {
  return lstat(path).then(() => true, orElse(false, "ENOENT"));
}
