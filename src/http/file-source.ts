// The files that a server exposes through its API, addressed by virtual path.
import type { Stats } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { err, ok, type Result } from "../kernel/result.ts";

export interface FileSource {
  open(path: string): Promise<Result<OpenedFile, FileError>>;
  /** Lists a directory. */
  list(path: string): Promise<Result<readonly ListedFile[], FileError>>;
}

export interface OpenedFile {
  /** The caller must close it. */
  readonly handle: FileHandle;
  /** Bytes. */
  readonly size: number;
  /** Returns the offset of the first byte that log rotation has not discarded. */
  firstOffset?(): Promise<number>;
}

export interface ListedFile {
  /** The requested directory path followed by the file name. */
  readonly path: string;
  readonly stats: Stats;
  /** Owner and group, as names or numeric ids. */
  readonly user: string;
  readonly group: string;
}

export type FileError =
  | "missing"
  | "is-directory"
  | "not-a-directory"
  /** The file exists, but the client may not access it. */
  | "forbidden";

/**
 * A source with a single file.
 * @param name the virtual path, such as `/slave/log`
 * @param path the real path; the file may be missing or be replaced at any time
 */
export function singleFileSource(name: string, path: string): FileSource {
  return {
    open: async (requested) => (requested === name ? await openRegularFile(path) : err("missing")),
    list: async (requested) => err(requested === name ? "not-a-directory" : "missing"),
  };
}

async function openRegularFile(path: string): Promise<Result<OpenedFile, FileError>> {
  const handle = await open(path).catch(() => null);
  if (handle === null) return err("missing");
  const stats = await handle.stat();
  if (stats.isFile()) return ok({ handle, size: stats.size });
  await handle.close();
  return err(stats.isDirectory() ? "is-directory" : "missing");
}

/** Combines sources. The first source that has the path serves it. */
export function combineFileSources(sources: readonly FileSource[]): FileSource {
  return {
    open: (path) => firstOf(sources, (source) => source.open(path)),
    list: (path) => firstOf(sources, (source) => source.list(path)),
  };
}

async function firstOf<Found>(
  sources: readonly FileSource[],
  lookup: (source: FileSource) => Promise<Result<Found, FileError>>,
): Promise<Result<Found, FileError>> {
  for (const source of sources) {
    const found = await lookup(source);
    if (found.ok || found.error !== "missing") return found;
  }
  return err("missing");
}
