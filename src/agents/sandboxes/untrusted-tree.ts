// Changes a tree in which a user can replace a directory with a symlink at any moment. Every path is relative to an open
// directory. Unlike `emptyDir`, the removal renames nothing, so it needs no free space.
import { constants } from "node:fs";
import { lchown, open, readdir, rmdir, unlink } from "node:fs/promises";
import { orElse } from "../expected-errors.ts";
import type { Account } from "../runtimes/accounts.ts";

const DIR_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;
/** Each level holds a descriptor. No path of PATH_MAX bytes is deeper. */
const DEPTH_MAX = 2_048;

type Visit = (path: Buffer, isDirectory: boolean) => Promise<void>;

/** Visits a directory after its contents. Names are bytes, because they need not be valid UTF-8. */
export async function visitContents(path: string | Buffer, visit: Visit, depth = 0): Promise<void> {
  if (depth > DEPTH_MAX) throw new Error(`directories are nested more than ${DEPTH_MAX} levels deep`);
  const dir = await open(path, DIR_FLAGS).catch(orElse(undefined, "ENOENT", "ENOTDIR", "ELOOP"));
  if (dir === undefined) return;
  try {
    const prefix = Buffer.from(`/proc/self/fd/${dir.fd}/`);
    for (const entry of await readdir(prefix, { encoding: "buffer", withFileTypes: true })) {
      const child = Buffer.concat([prefix, entry.name]);
      if (entry.isDirectory()) await visitContents(child, visit, depth + 1);
      await visit(child, entry.isDirectory());
    }
  } finally {
    await dir.close();
  }
}

/** Keeps the owner of the directory itself. */
export function chownContents(dir: string, { uid, gid }: Account): Promise<void> {
  return visitContents(dir, (path) => lchown(path, uid, gid));
}

/** Succeeds if the path does not exist. */
export async function removeTree(path: string): Promise<void> {
  await visitContents(path, removeEntry);
  await removeEntry(path, true);
}

async function removeEntry(path: string | Buffer, isDirectory: boolean): Promise<void> {
  const isRemoved = isDirectory && (await rmdir(path).then(() => true, orElse(false, "ENOENT", "ENOTDIR")));
  if (!isRemoved) await unlink(path).catch(orElse(undefined, "ENOENT"));
}
