// Tells a client what it has uploaded, and which directories belong to tasks. Such a directory, like that of a database, has
// entries that tasks made and has never received a file. Even a new file could damage its data.
import { readdir } from "node:fs/promises";
import { isAtOrBelow, type UploadState } from "../../../contract/uploads/api.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";
import { isPlaceholderAt } from "../contents/placeholders.ts";
import { FOREIGN, withSlot } from "./digests.ts";
import { readRecord, type UploadRecord } from "./record.ts";

export async function uploadState(tree: FileTree, path: string): Promise<UploadState> {
  const record = await tree.withPath("/", (root) => readRecord(tree, root));
  const own = [...record.paths].filter(([each, { stamp }]) => stamp !== "" && isAtOrBelow(each, path));
  return {
    stamps: Object.fromEntries(own.map(([each, { stamp }]) => [each, stamp])),
    taskDirectories: await findTaskDirectories(tree, record, path),
    kept: own.flatMap(([each, { isKept }]) => (isKept ? each : [])),
  };
}

/** Returns the outermost ones at or below the path. */
export async function findTaskDirectories(
  tree: FileTree,
  record: UploadRecord,
  path: string,
): Promise<readonly string[]> {
  const found: string[] = [];
  async function visit(parent: TreeNode, name: string): Promise<void> {
    await tree.withChild(parent, name, async (node) => {
      if (node?.stats.isDirectory() !== true) return;
      const entries = await readdir(hostPath(node), { withFileTypes: true });
      const own = node.path.slice(1);
      if (!record.directories.has(own) && (await hasForeignEntry(record, node, entries))) found.push(own);
      else for (const entry of entries) if (entry.isDirectory()) await visit(node, entry.name);
    });
  }
  await withSlot(tree, path, async (slot) => slot && (await visit(slot.parent, slot.name)));
  return found;
}

async function hasForeignEntry(
  { paths }: UploadRecord,
  directory: TreeNode,
  entries: readonly { readonly name: string }[],
): Promise<boolean> {
  for (const { name } of entries) {
    const { digest = FOREIGN } = paths.get(`${directory.path.slice(1)}/${name}`) ?? {};
    if (digest === FOREIGN && !(await isPlaceholderAt(hostPath(directory, name)))) return true;
  }
  return false;
}
