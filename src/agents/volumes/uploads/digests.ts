// Describes the content at a path in one string. Owners and times are no part of it, because entrypoints often change them.
import { createReadStream } from "node:fs";
import { readlink } from "node:fs/promises";
import { posix } from "node:path";
import { fileDigest } from "../../../contract/uploads/file-digest.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";
import { isPlaceholderAt } from "../contents/placeholders.ts";

export const ABSENT = "absent";
export const DIRECTORY = "directory";
/** Content that no upload has made. */
export const FOREIGN = "foreign";

export function linkDigest(target: string): string {
  return `link ${target}`;
}

/** An open directory, and a name in it. */
export interface Slot {
  readonly parent: TreeNode;
  readonly name: string;
}

/** Passes undefined if the parent is missing, or if a task has replaced it or one of its ancestors. */
export async function withSlot<T>(
  tree: FileTree,
  path: string,
  use: (slot: Slot | undefined) => Promise<T>,
): Promise<T> {
  const { dir, base: name } = posix.parse(`/${path}`);
  const found = await tree.locate(dir).catch((error: unknown) => {
    if ((error as { status?: number }).status !== 400) throw error;
  });
  try {
    const isUsable = found?.missing.length === 0 && found.node.path === dir && found.node.stats.isDirectory();
    return await use(isUsable ? { parent: found.node, name } : undefined);
  } finally {
    await found?.node.handle.close();
  }
}

export function digestOfPath(tree: FileTree, path: string, expected: readonly string[]): Promise<string> {
  return withSlot(tree, path, async (slot) => (slot ? await digestAt(tree, slot, expected) : ABSENT));
}

/**
 * An unused mount point counts as absent.
 * @param expected a file is read only if it has the size of one of these
 */
export function digestAt(
  tree: FileTree,
  { parent, name }: Slot,
  expected: readonly string[],
): Promise<string> {
  return tree.withChild(parent, name, async (node) => {
    if (node === undefined || (await isPlaceholderAt(hostPath(parent, name)))) return ABSENT;
    const { stats } = node;
    if (stats.isDirectory()) return DIRECTORY;
    if (stats.isSymbolicLink()) return linkDigest(await readlink(hostPath(parent, name)));
    if (!stats.isFile() || !expected.some((digest) => digest.startsWith(`${stats.size} `))) return FOREIGN;
    // One byte more shows that the file has grown, and ends the read if it keeps growing.
    return await fileDigest(createReadStream(hostPath(node), { end: Number(stats.size) }));
  });
}
