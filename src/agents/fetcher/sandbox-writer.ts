// Writes files into a sandbox that has no other writer yet. Rejects paths and symlinks that lead outside it, and never
// writes through a symlink.
import { link, lstat, lutimes, mkdir, open, readlink, symlink, unlink } from "node:fs/promises";
import { join } from "node:path";
import { staysInside } from "../../contract/container-options/uris.ts";
import { hasCode } from "../../kernel/errors.ts";
import { FETCHED_FILE_BYTES_MIN } from "./limits.ts";
import type { WriteBudget } from "./write-budget.ts";

export interface FileAttributes {
  /** Permission bits. Group and other write access, setuid and setgid are cleared. */
  readonly mode: number;
  readonly modified?: Date;
}

const DIR_MODE = 0o755;

export class SandboxWriter {
  readonly #root: string;
  readonly #budget: WriteBudget;
  /** Paths, relative to the root, that are known to be real directories. The writer never removes a directory. */
  readonly #dirs = new Set([""]);

  constructor(root: string, budget: WriteBudget) {
    this.#root = root;
    this.#budget = budget;
  }

  /**
   * Creates a directory and its parents, if missing.
   * @returns the absolute path
   */
  async dir(path: string): Promise<string> {
    const parts = splitPath(path);
    await this.#makeDirs(parts, path);
    return join(this.#root, parts.join("/"));
  }

  /**
   * Writes a file, replacing any file or link of the same name.
   * @returns the absolute path
   */
  async file(path: string, attributes: FileAttributes, content: AsyncIterable<Uint8Array>): Promise<string> {
    const absolutePath = await this.#prepareTarget(path);
    const file = await open(absolutePath, "wx", 0o600);
    try {
      await file.writeFile(this.#withinBudget(content));
      await file.chmod((attributes.mode & DIR_MODE) | 0o600);
      if (attributes.modified !== undefined) await file.utimes(attributes.modified, attributes.modified);
    } finally {
      await file.close();
    }
    return absolutePath;
  }

  async link(path: string, target: string, modified?: Date): Promise<void> {
    if (!staysInside(splitPath(path), target)) {
      throw new Error(`the link "${path}" leads out of the sandbox, to "${target}"`);
    }
    const absolutePath = await this.#prepareTarget(path);
    await symlink(target, absolutePath);
    if (modified !== undefined) await lutimes(absolutePath, modified, modified);
  }

  async hardLink(path: string, target: string): Promise<void> {
    const parts = splitPath(target);
    await this.#makeDirs(parts.slice(0, -1), target);
    const source = join(this.#root, parts.join("/"));
    // A relative symlink leads elsewhere from another directory.
    if ((await lstat(source)).isSymbolicLink()) await this.link(path, await readlink(source));
    else await link(source, await this.#prepareTarget(path));
  }

  async *#withinBudget(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    await this.#budget.reserve(FETCHED_FILE_BYTES_MIN);
    for await (const chunk of content) {
      await this.#budget.reserve(chunk.length);
      yield chunk;
    }
  }

  async #prepareTarget(path: string): Promise<string> {
    const parts = splitPath(path);
    const name = parts.at(-1);
    if (name === undefined) throw new Error(`"${path}" is not a file name`);
    await this.#makeDirs(parts.slice(0, -1), path);
    const absolutePath = join(this.#root, parts.join("/"));
    await unlink(absolutePath).catch((error: unknown) => {
      if (hasCode(error, "EISDIR", "EPERM")) throw new Error(`"${path}" already exists as a directory`);
      if (!hasCode(error, "ENOENT")) throw error;
    });
    return absolutePath;
  }

  async #makeDirs(parts: readonly string[], path: string): Promise<void> {
    for (let depth = 1; depth <= parts.length; depth++) {
      const dir = parts.slice(0, depth).join("/");
      if (this.#dirs.has(dir)) continue;
      await this.#makeDir(join(this.#root, dir), dir, path);
      this.#dirs.add(dir);
    }
  }

  async #makeDir(absolutePath: string, dir: string, path: string): Promise<void> {
    await this.#budget.reserve(FETCHED_FILE_BYTES_MIN);
    await mkdir(absolutePath, { mode: DIR_MODE }).catch(async (error: unknown) => {
      if (!hasCode(error, "EEXIST")) throw error;
      if ((await lstat(absolutePath)).isDirectory()) return;
      throw new Error(`"${path}" cannot be written: "${dir}" is a link or a file`);
    });
  }
}

/** @throws Error if the path leads out of the sandbox */
function splitPath(path: string): readonly string[] {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  if (path.startsWith("/") || parts.includes("..")) throw new Error(`"${path}" leads out of the sandbox`);
  return parts;
}
