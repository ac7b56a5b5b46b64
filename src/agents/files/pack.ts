// Reads a container's files: the status of a path, and tar archives.
import { isUtf8 } from "node:buffer";
import { createReadStream } from "node:fs";
import { readdir, readlink } from "node:fs/promises";
import { posix } from "node:path";
import type { HeaderData } from "tar";
import { TAR_BLOCK_BYTES, TAR_END } from "../../contract/images/tar-entry.ts";
import { tarHeader } from "../../contract/images/tar-header.ts";
import type { PathStat } from "../../contract/layers/api.ts";
import { orElse } from "../expected-errors.ts";
import { FileError } from "./file-error.ts";
import { type FileTree, hostPath, type TreeNode } from "./file-tree.ts";

const READ_BYTES = 1024 * 1024;

/** A path that ends with `/` or `/.` refers to a symlink's target, and must be a directory. */
function withSource<T>(tree: FileTree, path: string, use: (node: TreeNode) => Promise<T>): Promise<T> {
  return tree.withPath(path, (node) => {
    if (/\/\.?$/.test(path) && !node.stats.isDirectory())
      throw new FileError(400, `${path} is not a directory`);
    return use(node);
  });
}

function baseName(path: string): string {
  return posix.basename(path) || "/";
}

export function statPath(tree: FileTree, path: string): Promise<PathStat> {
  return withSource(tree, path, async ({ stats }) => {
    const nanoseconds = `${((stats.mtimeNs % 10n ** 9n) + 10n ** 9n) % 10n ** 9n}`.padStart(9, "0");
    return {
      name: baseName(path),
      size: Number(stats.size),
      mode: Number(stats.mode),
      mtime: stats.mtime.toISOString().replace(/\d{3}Z$/, `${nanoseconds}Z`),
      linkTarget: stats.isSymbolicLink() ? await tree.realPath(path) : "",
    };
  });
}

export type SendArchive = (archive: AsyncIterable<Uint8Array>) => Promise<void>;

/**
 * The archive's entries start with the path's last component.
 * @param isLenient omits the names that are not valid UTF-8, instead of failing
 */
export function packPath(tree: FileTree, path: string, send: SendArchive, isLenient = false): Promise<void> {
  return withSource(tree, path, (node) =>
    send(withTrailer(new Packer(tree, true, isLenient).entries(node, baseName(path)))),
  );
}

/** Packs the root file system, with empty mount points. */
export function packRoot(tree: FileTree, send: SendArchive): Promise<void> {
  return tree.withPath("/", (root) => send(withTrailer(new Packer(tree, false).children(root, ""))));
}

async function* withTrailer(entries: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* entries;
  yield TAR_END;
}

class Packer {
  readonly #tree: FileTree;
  readonly #includesMounts: boolean;
  readonly #isLenient: boolean;
  /** The first name of each inode that has several. */
  readonly #linked = new Map<string, string>();

  constructor(tree: FileTree, includesMounts: boolean, isLenient = false) {
    this.#tree = tree;
    this.#includesMounts = includesMounts;
    this.#isLenient = isLenient;
  }

  /** Omits sockets, which tar cannot represent. */
  async *entries(node: TreeNode, name: string, parent?: TreeNode): AsyncGenerator<Uint8Array> {
    const { stats } = node;
    const isEmpty = node.isHidden || (!this.#includesMounts && this.#tree.mounts.has(node.path));
    if (stats.isDirectory()) {
      const path = name.replace(/\/?$/, "/");
      yield header(node, { path, type: "Directory" });
      if (!isEmpty) yield* this.children(node, path);
    } else if (stats.isSymbolicLink()) {
      const read = (dir: TreeNode) => readlink(hostPath(dir, posix.basename(node.path)));
      const linkpath = await (parent ? read(parent) : this.#tree.withPath(posix.dirname(node.path), read));
      yield header(node, { path: name, type: "SymbolicLink", linkpath });
    } else if (isEmpty) yield header(node, { path: name, type: "File" });
    else if (stats.isFile()) yield* this.#file(node, name);
    else if (!stats.isSocket()) yield header(node, { path: name, ...specialFile(node) });
  }

  async *children(dir: TreeNode, prefix: string): AsyncGenerator<Uint8Array> {
    const found = await readdir(hostPath(dir), "buffer").catch(orElse([], "ENOENT"));
    for (const name of found.flatMap((each) => (this.#isLenient && !isUtf8(each) ? [] : `${each}`)).sort()) {
      if (!this.#includesMounts && this.#tree.mounts.get(posix.join(dir.path, name))?.refusal !== undefined) {
        yield header(dir, { path: `${prefix}${name}/`, type: "Directory" });
        continue;
      }
      const node = await this.#tree.child(dir, name);
      if (node === undefined && name.includes("\uFFFD"))
        throw new FileError(400, `${dir.path} contains a name that is not valid UTF-8`);
      if (node === undefined) continue;
      try {
        yield* this.entries(node, `${prefix}${name}`, dir);
      } finally {
        await node.handle.close();
      }
    }
  }

  async *#file(node: TreeNode, path: string): AsyncGenerator<Uint8Array> {
    const { dev, ino, nlink } = node.stats;
    const linkpath = this.#linked.get(`${dev}:${ino}`);
    if (linkpath !== undefined) return yield header(node, { path, type: "Link", linkpath });
    if (nlink > 1) this.#linked.set(`${dev}:${ino}`, path);
    const size = Number(node.stats.size);
    yield header(node, { path, type: "File", size });
    if (size === 0) return;
    let remaining = Math.ceil(size / TAR_BLOCK_BYTES) * TAR_BLOCK_BYTES;
    const options = { end: size - 1, highWaterMark: READ_BYTES };
    for await (const chunk of createReadStream(hostPath(node), options) as AsyncIterable<Buffer>) {
      remaining -= chunk.length;
      yield chunk;
    }
    // Also pads a file that has shrunk, to keep the archive valid.
    for (; remaining > 0; remaining -= READ_BYTES) yield Buffer.alloc(Math.min(remaining, READ_BYTES));
  }
}

function specialFile({ stats }: TreeNode): HeaderData {
  if (stats.isFIFO()) return { type: "FIFO" };
  return {
    type: stats.isBlockDevice() ? "BlockDevice" : "CharacterDevice",
    devmaj: Number((stats.rdev >> 8n) & 0xfffn),
    devmin: Number((stats.rdev & 0xffn) | ((stats.rdev >> 12n) & 0xfff00n)),
  };
}

function header({ stats }: TreeNode, fields: HeaderData): Buffer {
  const data = {
    mode: Number(stats.mode & 0o7777n),
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    mtime: new Date(Math.floor(Number(stats.mtimeMs) / 1_000) * 1_000),
    size: 0,
    ...fields,
  };
  return tarHeader(data);
}
