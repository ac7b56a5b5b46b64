// Extracts an archive into a container as Docker does: with the archive's owners, modes and times, merging directories
// and replacing everything else.
import {
  chmod,
  chown,
  lchown,
  link,
  lutimes,
  mkdir,
  open,
  readdir,
  rmdir,
  symlink,
  unlink,
  utimes,
  writeFile,
} from "node:fs/promises";
import { posix } from "node:path";
import { run } from "../programs/run.ts";
import { checkArchive } from "./check-archive.ts";
import { atPath, FileError } from "./file-error.ts";
import {
  assertWritable,
  concurrentChange,
  type FileTree,
  hostPath,
  type Owner,
  type TreeNode,
} from "./file-tree.ts";
import type { ArchiveEntry, ReadArchive } from "./upload.ts";

export interface Extraction {
  readonly noOverwriteDirNonDir: boolean;
  /** Replaces the owners in the archive. */
  readonly owner?: Owner | undefined;
  /** Rejects if there is no room for that many bytes under the mount point. */
  readonly reserve?: (mountPoint: string, bytes: number) => Promise<void>;
}

/** Changes nothing unless the whole archive is valid for the destination. @throws FileError */
export async function extractArchive(
  tree: FileTree,
  path: string,
  read: ReadArchive,
  { noOverwriteDirNonDir, owner, reserve }: Extraction,
): Promise<void> {
  const destination = await tree.withPath(`${path}/`, async (node) => {
    if (!node.stats.isDirectory()) throw new FileError(400, "extraction point is not a directory");
    assertWritable(tree, node);
    return node.path;
  });
  for (const [point, bytes] of await checkArchive(tree, destination, read, noOverwriteDirNonDir))
    await reserve?.(point, bytes);
  const extractor = new Extractor(tree, destination, owner);
  try {
    await read((entry) => atPath(entry.name, () => extractor.add({ ...entry, ...owner })));
    await extractor.setDirectoryTimes();
  } finally {
    await extractor.close();
  }
}

class Extractor {
  readonly #tree: FileTree;
  readonly #destination: string;
  readonly #owner: Owner | undefined;
  readonly #directoryTimes = new Map<string, Date>();
  /** Consecutive entries usually share their directory. */
  #parent: { readonly path: string; readonly node: TreeNode } | undefined;

  constructor(tree: FileTree, destination: string, owner: Owner | undefined) {
    this.#tree = tree;
    this.#destination = destination;
    this.#owner = owner;
  }

  async add(entry: ArchiveEntry): Promise<void> {
    if (entry.name === ".") return;
    const path = posix.join(this.#destination, entry.name);
    const parent = await this.#open(posix.dirname(path));
    const name = posix.basename(path);
    const isMerged = await this.#tree.withChild(parent, name, async (existing) => {
      assertWritable(this.#tree, existing ?? parent);
      if (entry.kind === "directory" && existing?.stats.isDirectory() === true) return true;
      if (existing !== undefined) await this.#remove(parent, existing);
      return false;
    });
    if (!isMerged) await this.#create(parent, name, entry);
    if (entry.kind === "directory") this.#directoryTimes.set(path, entry.mtime);
    if (entry.kind !== "directory" && entry.kind !== "fifo") return;
    await this.#tree.withChild(parent, name, async (node) => {
      if (node === undefined || !(node.stats.isDirectory() || node.stats.isFIFO()))
        throw concurrentChange(path);
      await setAttributes(hostPath(node), entry);
    });
  }

  /** Adding entries to a directory has changed its time. */
  async setDirectoryTimes(): Promise<void> {
    for (const [path, time] of this.#directoryTimes) {
      await this.#tree.withPath(path, async (node) => {
        if (node.stats.isDirectory() && !node.isReadOnly) await utimes(hostPath(node), time, time);
      });
    }
  }

  async close(): Promise<void> {
    await this.#parent?.node.handle.close();
    this.#parent = undefined;
  }

  async #open(path: string): Promise<TreeNode> {
    if (this.#parent?.path === path) return this.#parent.node;
    await this.close();
    this.#parent = { path, node: await this.#tree.ensureDirectory(path, this.#owner) };
    return this.#parent.node;
  }

  /** None of these calls follows a symlink at the new name. */
  async #create(parent: TreeNode, name: string, entry: ArchiveEntry): Promise<void> {
    const path = hostPath(parent, name);
    switch (entry.kind) {
      case "file":
        return await createFile(path, entry);
      case "directory":
        return await mkdir(path, 0o700);
      case "fifo":
        await run(["mkfifo", path.replace("self", `${process.pid}`)]);
        return;
      case "symlink":
        await symlink(entry.target, path);
        await lchown(path, entry.uid, entry.gid);
        return await lutimes(path, entry.mtime, entry.mtime);
      case "hardlink": {
        const { dir, base } = posix.parse(posix.join(this.#destination, entry.target));
        await this.#tree.withPath(`${dir}/`, (source) => {
          assertWritable(this.#tree, source);
          return link(hostPath(source, base), path);
        });
      }
    }
  }

  async #remove(parent: TreeNode, node: TreeNode): Promise<void> {
    if (this.#tree.mounts.has(node.path) || node.isReadOnly) throw concurrentChange(node.path);
    const path = hostPath(parent, posix.basename(node.path));
    if (!node.stats.isDirectory()) return await unlink(path);
    for (const name of await readdir(hostPath(node)))
      await this.#tree.withChild(node, name, async (child) => child && (await this.#remove(node, child)));
    await rmdir(path);
  }
}

async function createFile(path: string, entry: ArchiveEntry): Promise<void> {
  await using handle = await open(path, "wx", 0o600);
  await writeFile(handle, entry.content());
  await setAttributes(hostPath({ handle }), entry);
}

/** The owner comes first, because changing it clears the setuid bit. */
async function setAttributes(path: string, { uid, gid, mode, mtime }: ArchiveEntry): Promise<void> {
  await chown(path, uid, gid);
  await chmod(path, mode);
  await utimes(path, mtime, mtime);
}
