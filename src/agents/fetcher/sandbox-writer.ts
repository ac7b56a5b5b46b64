// Writes files into a sandbox that has no other writer yet. Rejects paths and symlinks that lead outside it, and never
// writes through a symlink.
import { link, lstat, lutimes, mkdir, open, symlink, unlink } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../edge/empty-folder.ts";
import type { Allowance } from "./allowance.ts";
import { FETCHED_FILE_BYTES_MIN } from "./limits.ts";

export interface FileFacts {
  /** Permission bits. Group and other write access, setuid and setgid are cleared. */
  readonly mode: number;
  readonly modified?: Date;
}

const FOLDER_MODE = 0o755;

export class SandboxWriter {
  readonly #root: string;
  readonly #allowance: Allowance;
  /** Paths, relative to the root, that are known to be real directories. The writer never removes a directory. */
  readonly #folders = new Set([""]);

  constructor(root: string, allowance: Allowance) {
    this.#root = root;
    this.#allowance = allowance;
  }

  /**
   * Creates a directory and its parents, if missing.
   * @returns the absolute path
   */
  async folder(path: string): Promise<string> {
    const parts = partsOf(path);
    await this.#makeFolders(parts, path);
    return join(this.#root, parts.join("/"));
  }

  /**
   * Writes a file, replacing any file or link of the same name.
   * @returns the absolute path
   */
  async file(path: string, facts: FileFacts, content: AsyncIterable<Uint8Array>): Promise<string> {
    const place = await this.#placeFor(path);
    const file = await open(place, "wx", 0o600);
    try {
      await file.writeFile(this.#allowed(content));
      await file.chmod((facts.mode & FOLDER_MODE) | 0o600);
      if (facts.modified !== undefined) await file.utimes(facts.modified, facts.modified);
    } finally {
      await file.close();
    }
    return place;
  }

  async link(path: string, target: string, modified?: Date): Promise<void> {
    if (!staysInside(partsOf(path), target)) {
      throw new Error(`the link "${path}" leads out of the sandbox, to "${target}"`);
    }
    const place = await this.#placeFor(path);
    await symlink(target, place);
    if (modified !== undefined) await lutimes(place, modified, modified);
  }

  async hardLink(path: string, target: string): Promise<void> {
    const parts = partsOf(target);
    await this.#makeFolders(parts.slice(0, -1), target);
    const place = await this.#placeFor(path);
    await link(join(this.#root, parts.join("/")), place);
  }

  async *#allowed(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    await this.#allowance.take(FETCHED_FILE_BYTES_MIN);
    for await (const chunk of content) {
      await this.#allowance.take(chunk.length);
      yield chunk;
    }
  }

  async #placeFor(path: string): Promise<string> {
    const parts = partsOf(path);
    const name = parts.at(-1);
    if (name === undefined) throw new Error(`"${path}" is not a file name`);
    await this.#makeFolders(parts.slice(0, -1), path);
    const place = join(this.#root, parts.join("/"));
    await unlink(place).catch((error: unknown) => {
      if (hasCode(error, "EISDIR", "EPERM")) throw new Error(`"${path}" already exists as a directory`);
      if (!hasCode(error, "ENOENT")) throw error;
    });
    return place;
  }

  async #makeFolders(parts: readonly string[], path: string): Promise<void> {
    for (let depth = 1; depth <= parts.length; depth++) {
      const folder = parts.slice(0, depth).join("/");
      if (this.#folders.has(folder)) continue;
      await this.#makeFolder(join(this.#root, folder), folder, path);
      this.#folders.add(folder);
    }
  }

  async #makeFolder(place: string, folder: string, path: string): Promise<void> {
    await this.#allowance.take(FETCHED_FILE_BYTES_MIN);
    await mkdir(place, { mode: FOLDER_MODE }).catch(async (error: unknown) => {
      if (!hasCode(error, "EEXIST")) throw error;
      if ((await lstat(place)).isDirectory()) return;
      throw new Error(`"${path}" cannot be written: "${folder}" is a link or a file`);
    });
  }
}

/** @throws Error if the path leads out of the sandbox */
function partsOf(path: string): readonly string[] {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  if (path.startsWith("/") || parts.includes("..")) throw new Error(`"${path}" leads out of the sandbox`);
  return parts;
}

/**
 * Allows `..` only at the start of the target, where it ascends through real directories. After a component that may
 * itself be a symlink, its destination is unknown.
 */
function staysInside(link: readonly string[], target: string): boolean {
  const parts = target.split("/").filter((part) => part !== "" && part !== ".");
  const ups = parts.findIndex((part) => part !== "..");
  const upward = ups < 0 ? parts.length : ups;
  return !target.startsWith("/") && upward < link.length && !parts.slice(upward).includes("..");
}
