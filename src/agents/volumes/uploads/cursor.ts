// Names the entries of a tree that tasks may be changing. The kernel resolves only single names, relative to an open
// directory and without following symlinks, so nothing leads out of the tree.
import { closeSync, constants, lstatSync, openSync, type Stats } from "node:fs";
import { unless } from "../../expected-errors.ts";

const DIRECTORY_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

export function pathOfFd(fd: number): string {
  return `/proc/self/fd/${fd}`;
}

/** Keeps the directories of the latest path open. A path that it returns is valid until the next call. */
export class Cursor {
  readonly #root: number;
  readonly #open: { readonly name: string; readonly fd: number }[] = [];

  /** @param root a directory, whose last component must not be a symlink */
  constructor(root: string) {
    this.#root = openSync(root, DIRECTORY_FLAGS);
  }

  static async with<T>(root: string, use: (cursor: Cursor) => Promise<T>): Promise<T> {
    const cursor = new Cursor(root);
    try {
      return await use(cursor);
    } finally {
      cursor.close();
    }
  }

  close(): void {
    this.#closeFrom(0);
    closeSync(this.#root);
  }

  /**
   * @param create makes a missing directory, given its host path
   * @returns the open directory; undefined if it is missing or something else
   */
  directory(path: string, create?: (hostPath: string) => void): number | undefined {
    let fd = this.#root;
    for (const [depth, name] of (path === "" ? [] : path.split("/")).entries()) {
      const known = this.#open[depth];
      if (known?.name === name) {
        fd = known.fd;
        continue;
      }
      this.#closeFrom(depth);
      const hostPath = `${pathOfFd(fd)}/${name}`;
      if (create !== undefined && lstatAt(hostPath) === undefined) create(hostPath);
      const next = unless(["ENOENT", "ENOTDIR", "ELOOP"], () => openSync(hostPath, DIRECTORY_FLAGS));
      if (next === undefined) return undefined;
      this.#open.push({ name, fd: next });
      fd = next;
    }
    return fd;
  }

  /** @returns the host path of the entry, which need not exist; undefined if its parent is not a directory */
  entry(path: string, create?: (hostPath: string) => void): string | undefined {
    const at = path.lastIndexOf("/");
    const parent = this.directory(path.slice(0, Math.max(at, 0)), create);
    // The caller may move or remove the entry.
    this.#closeFrom(path.split("/").length - 1);
    return parent === undefined ? undefined : `${pathOfFd(parent)}/${path.slice(at + 1)}`;
  }

  #closeFrom(depth: number): void {
    for (const { fd } of this.#open.splice(depth)) closeSync(fd);
  }
}

export function lstatAt(hostPath: string | undefined): Stats | undefined {
  if (hostPath === undefined) return undefined;
  // A name that is too long counts as missing, because invalid UTF-8 grows when it is decoded.
  return unless(["ENAMETOOLONG"], () => lstatSync(hostPath, { throwIfNoEntry: false }));
}
