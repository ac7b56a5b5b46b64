// The files that a server exposes through its API, addressed by virtual path.
import type { Stats } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { err, ok, type Result } from "../kernel/result.ts";

export interface FileShelf {
  open(path: string): Promise<Result<OpenedFile, FileFault>>;
  /** Lists a directory. */
  list(path: string): Promise<Result<readonly ListedFile[], FileFault>>;
}

export interface OpenedFile {
  /** The caller must close it. */
  readonly handle: FileHandle;
  /** Bytes. */
  readonly size: number;
}

export interface ListedFile {
  /** The requested directory path followed by the file name. */
  readonly path: string;
  readonly stats: Stats;
  /** Owner and group, as names or numeric ids. */
  readonly user: string;
  readonly group: string;
}

export type FileFault =
  | "missing"
  | "is-folder"
  | "is-no-folder"
  /** The file exists, but the client may not access it. */
  | "forbidden";

/**
 * A source with a single file.
 * @param name the virtual path, such as `/slave/log`
 * @param path the real path; the file may be missing or be replaced at any time
 */
export function loneFile(name: string, path: string): FileShelf {
  return {
    open: async (wanted) => (wanted === name ? await openWhole(path) : err("missing")),
    list: async (wanted) => err(wanted === name ? "is-no-folder" : "missing"),
  };
}

async function openWhole(path: string): Promise<Result<OpenedFile, FileFault>> {
  const handle = await open(path).catch(() => null);
  if (handle === null) return err("missing");
  const stats = await handle.stat();
  if (stats.isFile()) return ok({ handle, size: stats.size });
  await handle.close();
  return err(stats.isDirectory() ? "is-folder" : "missing");
}

/** Combines sources. The first source that has the path serves it. */
export function shelfOf(shelves: readonly FileShelf[]): FileShelf {
  return {
    open: (path) => firstOf(shelves, (shelf) => shelf.open(path)),
    list: (path) => firstOf(shelves, (shelf) => shelf.list(path)),
  };
}

async function firstOf<Found>(
  shelves: readonly FileShelf[],
  look: (shelf: FileShelf) => Promise<Result<Found, FileFault>>,
): Promise<Result<Found, FileFault>> {
  for (const shelf of shelves) {
    const found = await look(shelf);
    if (found.ok || found.error !== "missing") return found;
  }
  return err("missing");
}
