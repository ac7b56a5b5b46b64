// A container's file system, as the agent accesses it with root privileges while the container may be changing it. The
// kernel resolves only single names, relative to an open directory and without following symlinks. Symlinks and `..`
// are resolved here, so neither they nor a concurrent rename can lead out of the container.
import { type BigIntStats, constants } from "node:fs";
import { chmod, chown, type FileHandle, mkdir, open, readlink, statfs } from "node:fs/promises";
import { posix } from "node:path";
import { orElse } from "../expected-errors.ts";
import { FileError } from "./file-error.ts";
import { PATH_BYTES, SYMLINKS_FOLLOWED } from "./limits.ts";

/** Opens an inode without access to its content, so that opening a device or a FIFO has no effect. */
export const O_PATH = 0o10000000;
export const DIRECTORY_MODE = 0o755;

/** proc, sysfs, cgroup, cgroup2, devpts and mqueue. They would grant the agent's privileges to the reader. */
const KERNEL_FILE_SYSTEMS: ReadonlySet<number> = new Set([
  0x9fa0, 0x62656572, 0x27e0eb, 0x63677270, 0x1cd1, 0x19800202,
]);

export interface TreeMount {
  readonly isReadOnly: boolean;
  /** Replaces the mount point, for a mount that the kernel does not have. Null if its source no longer exists. */
  readonly source?: FileHandle | null;
  /** Why the agent does not enter the mount, phrased to follow its path. */
  readonly refusal?: string;
  /** Rejects if the agent would block in the mount. */
  readonly checkResponse?: () => Promise<void>;
}

/** An open inode. The code that opened it closes `handle`. */
export interface TreeNode {
  readonly handle: FileHandle;
  readonly stats: BigIntStats;
  /** Absolute in the container, and without symlinks. */
  readonly path: string;
  readonly isReadOnly: boolean;
  /** The content is inaccessible: the node appears as an empty directory or file. */
  readonly isHidden: boolean;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** A host path for the inode itself, or for a name in it. */
export function hostPath({ handle }: Pick<TreeNode, "handle">, name?: string): string {
  return name === undefined ? `/proc/self/fd/${handle.fd}` : `/proc/self/fd/${handle.fd}/${name}`;
}

export class FileTree {
  /** By path in the container. The entry for `/` describes the root. */
  readonly mounts: ReadonlyMap<string, TreeMount>;
  readonly #root: FileHandle;
  readonly #isKernelDevice = new Map<bigint, boolean>();

  constructor(root: FileHandle, mounts: ReadonlyMap<string, TreeMount>) {
    this.#root = root;
    this.mounts = mounts;
  }

  /** Opens a name in a directory without following a symlink. Returns undefined if it does not exist. */
  async child(parent: TreeNode, name: string): Promise<TreeNode | undefined> {
    if (!parent.stats.isDirectory()) throw new FileError(400, `${parent.path} is not a directory`);
    const path = posix.join(parent.path, name);
    if (Buffer.byteLength(path) > PATH_BYTES)
      throw new FileError(400, `${parent.path}: the path is too long`);
    if (parent.isHidden) return undefined;
    const { source, refusal, checkResponse, isReadOnly = parent.isReadOnly } = this.mounts.get(path) ?? {};
    if (refusal !== undefined) throw new FileError(409, `${path} ${refusal}`);
    await checkResponse?.();
    if (source != null)
      return await this.#node(await open(hostPath({ handle: source }), O_PATH), path, isReadOnly);
    const handle = await open(hostPath(parent, name), O_PATH | constants.O_NOFOLLOW).catch(
      orElse(undefined, "ENOENT"),
    );
    const node = handle && (await this.#node(handle, path, isReadOnly));
    return node && source === null ? { ...node, isHidden: true, isReadOnly: true } : node;
  }

  /** Like `child`, and closes the node after `use`. */
  async withChild<T>(
    parent: TreeNode,
    name: string,
    use: (node: TreeNode | undefined) => Promise<T>,
  ): Promise<T> {
    const node = await this.child(parent, name);
    try {
      return await use(node);
    } finally {
      await node?.handle.close();
    }
  }

  /**
   * Resolves a path as the container would, as far as it exists. A final symlink is followed if the path ends with a slash.
   * @returns the last node that exists, and the names that are missing below it
   */
  async locate(path: string): Promise<{ readonly node: TreeNode; readonly missing: readonly string[] }> {
    const isReadOnly = this.mounts.get("/")?.isReadOnly === true;
    let node = await this.#node(await open(hostPath({ handle: this.#root }), O_PATH), "/", isReadOnly);
    const parents: TreeNode[] = [];
    const missing: string[] = [];
    const ascend = async () => {
      const parent = parents.pop();
      if (parent !== undefined) await node.handle.close();
      node = parent ?? node;
    };
    try {
      let pending = path.split("/");
      for (let links = 0, name = pending.shift(); name !== undefined; name = pending.shift()) {
        if (name === ".." && missing.pop() === undefined) await ascend();
        if (name === "" || name === "." || name === "..") continue;
        const next = missing.length === 0 ? await this.child(node, name) : undefined;
        if (next === undefined) missing.push(name);
        else if (!next.stats.isSymbolicLink() || pending.length === 0) {
          parents.push(node);
          node = next;
        } else {
          await next.handle.close();
          if (++links > SYMLINKS_FOLLOWED)
            throw new FileError(400, `${path}: too many levels of symbolic links`);
          const target = await readlink(hostPath(node, name));
          while (target.startsWith("/") && parents.length > 0) await ascend();
          pending = [...target.split("/"), ...pending];
        }
      }
      return { node, missing };
    } catch (error) {
      await node.handle.close();
      throw error;
    } finally {
      await Promise.all(parents.map(({ handle }) => handle.close()));
    }
  }

  /** Returns the path without symlinks. It need not exist. */
  async realPath(path: string): Promise<string> {
    const { node, missing } = await this.locate(`${path}/`);
    await node.handle.close();
    return posix.join(node.path, missing.join("/"));
  }

  /** Closes the node after `use`. @throws FileError 404 if the path does not exist */
  async withPath<T>(path: string, use: (node: TreeNode) => Promise<T>): Promise<T> {
    const { node, missing } = await this.locate(path);
    try {
      if (missing.length > 0) throw new FileError(404, `${path}: no such file or directory`);
      return await use(node);
    } finally {
      await node.handle.close();
    }
  }

  /** Opens a directory, creating it and its parents if they are missing. */
  async ensureDirectory(path: string, owner?: Owner): Promise<TreeNode> {
    let { node, missing } = await this.locate(`${path}/`);
    for (const name of missing) {
      const parent = node;
      node = await this.#makeDirectory(parent, name, owner).finally(() => parent.handle.close());
    }
    return node;
  }

  async #makeDirectory(parent: TreeNode, name: string, owner: Owner | undefined): Promise<TreeNode> {
    assertWritable(this, parent);
    await mkdir(hostPath(parent, name), DIRECTORY_MODE);
    const node = await this.child(parent, name);
    try {
      if (node?.stats.isDirectory() !== true) throw concurrentChange(posix.join(parent.path, name));
      await chmod(hostPath(node), DIRECTORY_MODE);
      if (owner !== undefined) await chown(hostPath(node), owner.uid, owner.gid);
      return node;
    } catch (error) {
      await node?.handle.close();
      throw error;
    }
  }

  async #node(handle: FileHandle, path: string, isReadOnly: boolean): Promise<TreeNode> {
    try {
      const stats = await handle.stat({ bigint: true });
      const isHidden =
        this.#isKernelDevice.get(stats.dev) ??
        KERNEL_FILE_SYSTEMS.has((await statfs(hostPath({ handle }))).type);
      this.#isKernelDevice.set(stats.dev, isHidden);
      return { handle, stats, path, isReadOnly: isReadOnly || isHidden, isHidden };
    } catch (error) {
      await handle.close();
      throw error;
    }
  }
}

/** The messages for read-only paths are Docker's. */
export function assertWritable({ mounts }: FileTree, { path, isReadOnly }: TreeNode): void {
  if (!isReadOnly) return;
  const [point, mount] =
    [...mounts].findLast(([each]) => each !== "/" && `${path}/`.startsWith(`${each}/`)) ?? [];
  if (mount?.source === null) throw new FileError(409, `the volume at ${point} no longer exists`);
  throw new FileError(
    400,
    `${mount === undefined ? "container rootfs" : "mounted volume"} is marked read-only`,
  );
}

export function concurrentChange(path: string): FileError {
  return new FileError(409, `${path} changed while it was being accessed`);
}
