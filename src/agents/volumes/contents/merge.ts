// Moves a trusted directory tree into a volume that tasks may be changing. Each file appears complete, no existing entry
// is replaced, and no symlink in the volume is followed.
import { createReadStream, type Stats } from "node:fs";
import {
  type FileHandle,
  lchown,
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readlink,
  rename,
  symlink,
  writeFile,
} from "node:fs/promises";
import { hasCode } from "../../../kernel/errors.ts";
import { orElse } from "../../expected-errors.ts";
import { childOf, exists, inside, PERMISSION_BITS, withDirectory } from "./handles.ts";
import { isUnused } from "./placeholders.ts";

/** An NFS server that maps root to another user, or an SMB server, has its own idea of owners and modes. */
const ignoreRefusal = orElse(undefined, "EPERM", "EACCES", "EINVAL", "ENOTSUP");

export type Ownership = Pick<Stats, "uid" | "gid" | "mode">;

export async function setOwnership(handle: FileHandle, { uid, gid, mode }: Ownership): Promise<void> {
  await handle.chown(uid, gid).catch(ignoreRefusal);
  await handle.chmod(mode & PERMISSION_BITS).catch(ignoreRefusal);
}

/** @param temporaryPath returns an unused path on the volume's file system */
export async function merge(from: Buffer, to: FileHandle, temporaryPath: () => Buffer): Promise<void> {
  for (const name of await readdir(from, { encoding: "buffer" })) {
    const source = childOf(from, name);
    const target = inside(to, name);
    const stats = await lstat(source);
    try {
      if (await place(source, target, stats)) continue;
    } catch (error) {
      if (!hasCode(error, "EXDEV")) throw error;
      // A renamed copy could replace the empty directory that another fill has just created and opened.
      if (stats.isDirectory()) await mkdir(target).catch(orElse(undefined, "EEXIST"));
      else {
        const copy = temporaryPath();
        if (await copyEntry(source, copy, stats)) await place(copy, target, stats);
      }
    }
    if (!stats.isDirectory()) continue;
    await withDirectory(target, async (dir) => {
      if (await isUnused(dir)) await setOwnership(dir, stats);
      await merge(source, dir, temporaryPath);
    });
  }
  await to.sync().catch(ignoreRefusal);
}

/** Returns false if the target exists. Unlike rename, link never replaces a file, but not every file system has it. */
async function place(source: Buffer, target: Buffer, stats: Stats): Promise<boolean> {
  // Rename would replace an empty directory, and unmount what a container has mounted there.
  if (await exists(target)) return false;
  const move = () => rename(source, target);
  const work = stats.isDirectory()
    ? move()
    : link(source, target).catch((error: unknown) =>
        hasCode(error, "EPERM", "ENOTSUP") ? move() : Promise.reject(error),
      );
  return await work.then(() => true, orElse(false, "EEXIST", "ENOTEMPTY", "ENOTDIR"));
}

/** Returns false for devices, FIFOs and sockets, which are skipped. */
async function copyEntry(source: Buffer, copy: Buffer, stats: Stats): Promise<boolean> {
  if (stats.isSymbolicLink()) {
    await symlink(await readlink(source, "buffer"), copy);
    await lchown(copy, stats.uid, stats.gid).catch(ignoreRefusal);
  } else if (stats.isFile()) await copyContent(source, copy, stats);
  else return false;
  return true;
}

async function copyContent(source: Buffer, copy: Buffer, stats: Stats): Promise<void> {
  const file = await open(copy, "wx", 0o600);
  try {
    await writeFile(file, createReadStream(source));
    await setOwnership(file, stats);
    await file.utimes(stats.atime, stats.mtime).catch(ignoreRefusal);
    await file.sync();
  } finally {
    await file.close();
  }
}
