// Puts one uploaded entry into a volume. None of these calls follows a symlink that a task has made.
import { createReadStream } from "node:fs";
import { chmod, chown, lchown, mkdir, open, rename, rm, rmdir, symlink, unlink } from "node:fs/promises";
import { fileDigest } from "../../../contract/uploads/file-digest.ts";
import { type FileTree, hostPath, type Owner, type TreeNode } from "../../files/file-tree.ts";
import type { ArchiveEntry } from "../../files/upload.ts";
import { orElse } from "../contents/handles.ts";
import { DIRECTORY, linkDigest, type Slot } from "./digests.ts";

/** In the volume's root, where the tasks that mount the uploaded files do not see it. */
const STAGED = "upload.new";

/** Without setuid and setgid, because the workload policy may forbid the file's owner. */
export function modeOf({ mode }: ArchiveEntry): number {
  return mode & 0o1777;
}

/** A task's user gets the new entries of a directory that it owns. Otherwise they keep their owner on the client. */
function ownerOf({ stats }: TreeNode, { uid, gid }: Owner): Owner {
  return stats.uid === 0n ? { uid, gid } : { uid: Number(stats.uid), gid: Number(stats.gid) };
}

/** Writes a file or symlink to a temporary name. @returns the entry's digest */
export async function stage(root: TreeNode, parent: TreeNode, entry: ArchiveEntry, isSynced: boolean) {
  if (entry.kind === "directory") return DIRECTORY;
  const [path, { uid, gid }] = [hostPath(root, STAGED), ownerOf(parent, entry)];
  await discardStaged(root);
  if (entry.kind === "symlink") {
    await symlink(entry.target, path);
    await lchown(path, uid, gid);
    return linkDigest(entry.target);
  }
  const file = await open(path, "wx", 0o600);
  try {
    const digest = await fileDigest(entry.content(), (chunk) => file.appendFile(chunk));
    await file.chown(uid, gid);
    await file.chmod(modeOf(entry));
    await file.utimes(entry.mtime, entry.mtime);
    if (isSynced) await file.sync();
    return digest;
  } finally {
    await file.close();
  }
}

export function discardStaged(root: TreeNode): Promise<void> {
  return rm(hostPath(root, STAGED), { force: true });
}

/** @returns false if a directory with entries is in the way */
export function install(tree: FileTree, root: TreeNode, slot: Slot, entry: ArchiveEntry): Promise<boolean> {
  const path = hostPath(slot.parent, slot.name);
  return tree.withChild(slot.parent, slot.name, async (existing) => {
    const isDirectory = entry.kind === "directory";
    const isOtherKind = existing !== undefined && existing.stats.isDirectory() !== isDirectory;
    if (isOtherKind && !(await remove(slot, !isDirectory))) return false;
    if (isDirectory) await installDirectory(tree, slot, entry, isOtherKind ? undefined : existing);
    // A container that mounts the file itself has its inode, and would not see a new one.
    else if (slot.parent.path === "/" && existing?.stats.isFile())
      await overwrite(tree, root, existing, entry);
    else await rename(hostPath(root, STAGED), path);
    return true;
  });
}

async function installDirectory(
  tree: FileTree,
  slot: Slot,
  entry: ArchiveEntry,
  existing: TreeNode | undefined,
) {
  if (existing === undefined) await mkdir(hostPath(slot.parent, slot.name), 0o700);
  const { uid, gid } = ownerOf(existing ?? slot.parent, entry);
  await tree.withChild(slot.parent, slot.name, async (node) => {
    if (node?.stats.isDirectory() !== true) return;
    await chown(hostPath(node), uid, gid);
    await chmod(hostPath(node), modeOf(entry));
  });
}

/** Truncates last, so that a reader never finds the file empty. */
function overwrite(tree: FileTree, root: TreeNode, node: TreeNode, entry: ArchiveEntry): Promise<void> {
  return tree.withChild(root, STAGED, async (staged) => {
    if (staged?.stats.isFile() !== true) return;
    const file = await open(hostPath(node), "r+");
    try {
      const size = Number(staged.stats.size);
      for await (const chunk of createReadStream(hostPath(staged), { end: size }))
        await file.appendFile(chunk);
      await file.truncate(size);
      await file.chmod(modeOf(entry));
      await file.sync();
    } finally {
      await file.close();
    }
  });
}

export function changeMode(tree: FileTree, { parent, name }: Slot, entry: ArchiveEntry): Promise<void> {
  return tree.withChild(parent, name, async (node) => {
    if (node?.stats.isFile() || node?.stats.isDirectory()) await chmod(hostPath(node), modeOf(entry));
  });
}

/** @returns false if the directory has entries */
export function remove({ parent, name }: Slot, isDirectory: boolean): Promise<boolean> {
  return (isDirectory ? rmdir : unlink)(hostPath(parent, name)).then(() => true, orElse(false, "ENOTEMPTY"));
}
