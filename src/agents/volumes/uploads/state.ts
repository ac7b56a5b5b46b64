// Tells a client what it has uploaded, and which directories belong to tasks. Such a directory, like that of a database, has
// entries that tasks made and has never received a file. Even a new file could damage its data.
import { readdir } from "node:fs/promises";
import { isAtOrBelow, isKeepFile, type UploadState } from "../../../contract/uploads/api.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";
import { isPlaceholderAt } from "../contents/placeholders.ts";
import { ABSENT, DIRECTORY, digestAt, digestOfPath, FOREIGN, type Slot, withSlot } from "./digests.ts";
import { readRecord, type UploadRecord } from "./record.ts";

export async function uploadState(tree: FileTree, path: string): Promise<UploadState> {
  const record = await tree.withPath("/", (root) => readRecord(tree, root));
  const own = [...record.paths].filter(([each, { stamp }]) => stamp !== "" && isAtOrBelow(each, path));
  const kept: string[] = [];
  for (const [each, { isKept, clientDigest = "" }] of own)
    if (isKept && (await digestOfPath(tree, each, [clientDigest])) !== clientDigest) kept.push(each);
  return {
    stamps: Object.fromEntries(own.map(([each, { stamp }]) => [each, stamp])),
    taskDirectories: await findTaskDirectories(tree, record, path),
    kept,
    hasFiles: await withSlot(tree, path, async (slot) => slot !== undefined && (await hasFiles(tree, slot))),
  };
}

function hasFiles(tree: FileTree, slot: Slot): Promise<boolean> {
  return someEntry(
    tree,
    slot,
    async (entry) => !isKeepFile(entry.name) && (await digestAt(tree, entry, [])) !== ABSENT,
  );
}

/** Whether a task has created or changed anything below the directory. It may read all uploaded files there. */
export function holdsTaskFiles(tree: FileTree, record: UploadRecord, slot: Slot): Promise<boolean> {
  return someEntry(tree, slot, async (entry) => {
    const { digest = FOREIGN } = record.paths.get(`${entry.parent.path.slice(1)}/${entry.name}`) ?? {};
    const current = await digestAt(tree, entry, [digest]);
    if (current === ABSENT) return false;
    if (current === FOREIGN || current !== digest) return true;
    return current === DIRECTORY && (await holdsTaskFiles(tree, record, entry));
  });
}

/** False unless the slot has a directory. */
function someEntry(tree: FileTree, slot: Slot, test: (entry: Slot) => Promise<boolean>): Promise<boolean> {
  return tree.withChild(slot.parent, slot.name, async (parent) => {
    if (parent?.stats.isDirectory() !== true) return false;
    for (const name of await readdir(hostPath(parent))) if (await test({ parent, name })) return true;
    return false;
  });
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
