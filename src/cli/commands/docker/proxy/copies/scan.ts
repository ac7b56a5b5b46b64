// Lists the files of a mounted path on this machine. It follows no symlink.
import { isUtf8 } from "node:buffer";
import {
  closeSync,
  constants,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  type Stats,
} from "node:fs";
import { isKeepFile } from "../../../../../contract/uploads/api.ts";
import {
  SOURCE_BYTES_MAX,
  SOURCE_ENTRIES_MAX,
  UPLOAD_BYTES_MAX,
  UPLOAD_ENTRIES_MAX,
} from "../../../../../contract/uploads/limits.ts";
import { pacer } from "../../../../../contract/uploads/pacer.ts";
import { hasCode, ifMissing } from "../../../../../kernel/errors.ts";

import { PROXY_RACY_MS } from "../limits.ts";

export interface LocalFile {
  readonly path: string;
  readonly stats: Stats;
  /** Changes whenever the file does, unless it `isRacy`. */
  readonly stamp: string;
  readonly isRacy: boolean;
  readonly target?: string;
}

/** By the path in the volume. A directory precedes its entries. */
export type Listing = ReadonlyMap<string, LocalFile>;

/** Takes a path in the volume. It is left out with everything below it. */
export type IsSkipped = (key: string, isDirectory: boolean) => boolean;

/** `prefix` begins the names of the constants. */
type Limits = { readonly bytes: number; readonly entries: number; readonly prefix?: string };
export const UPLOAD_LIMITS: Limits = { bytes: UPLOAD_BYTES_MAX, entries: UPLOAD_ENTRIES_MAX };
export const SOURCE_LIMITS: Limits = {
  bytes: SOURCE_BYTES_MAX,
  entries: SOURCE_ENTRIES_MAX,
  prefix: "SOURCE",
};
export const ADVICE =
  "Mount a smaller directory, list its large parts in .tepuiignore, or copy the files into a named volume";
/** The directories in which `tepui docker download` keeps the new and the former copy. */
export const DOWNLOAD_PREFIX = ".tepui-download-";

export function stampOf({ mode, size, ino, ctimeMs, mtimeMs }: Stats, isDirectory = false): string {
  return isDirectory ? `${mode}` : `${mode} ${size} ${ino} ${ctimeMs} ${mtimeMs}`;
}

export function lstatIfPresent(path: string): Stats | undefined {
  try {
    return lstatSync(path);
  } catch (error) {
    return ifMissing(error);
  }
}

/** @param key the path's name in the volume @throws Error as soon as a limit is exceeded */
export async function scan(
  real: string,
  key: string,
  isSkipped: IsSkipped,
  { prefix = "UPLOAD", ...limits } = UPLOAD_LIMITS,
  advice = ADVICE,
): Promise<Listing> {
  const files = new Map<string, LocalFile>();
  const pause = pacer();
  const racyMs = Date.now() - PROXY_RACY_MS;
  let bytes = 0;
  const pending = [{ path: real, key }];
  for (const { path, key } of pending) {
    await pause();
    // A name that is not valid UTF-8 may be decoded to that of another entry.
    const stats = files.has(key) ? undefined : lstatIfPresent(path);
    if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) {
      if (stats === undefined && path.includes("\uFFFD") && !isSkipped(key, false))
        throw new Error(`the name of ${path} is not valid UTF-8`);
      continue;
    }
    if (isSkipped(key, stats.isDirectory())) continue;
    const file = { path, stats, stamp: stampOf(stats, stats.isDirectory()), isRacy: stats.ctimeMs > racyMs };
    files.set(key, stats.isSymbolicLink() ? { ...file, target: targetOf(path) } : file);
    if (stats.isFile()) bytes += stats.size;
    if (bytes > limits.bytes)
      throw new Error(`it has more than ${limits.bytes / 2 ** 20} MiB (${prefix}_BYTES_MAX). ${advice}`);
    if (files.size > limits.entries)
      throw new Error(`it has more than ${limits.entries} files (${prefix}_ENTRIES_MAX). ${advice}`);
    for (const name of stats.isDirectory() ? namesIn(path) : [])
      if (!name.startsWith(DOWNLOAD_PREFIX)) pending.push({ path: `${path}/${name}`, key: `${key}/${name}` });
  }
  return files;
}

function targetOf(path: string): string {
  try {
    const target = readlinkSync(path, "buffer");
    if (!isUtf8(target)) throw new Error(`the target of ${path} is not valid UTF-8`);
    return target.toString();
  } catch (error) {
    throw hasCode(error, "ENOENT", "EINVAL") ? new ChangedError(path) : error;
  }
}

/** The upload starts again. */
export class ChangedError extends Error {
  constructor(path: string) {
    super(`${path} keeps changing while it is being read. Stop the program that writes to it`);
  }
}

export function isSameListing(a: Listing, b: Listing): boolean {
  return a.size === b.size && [...a].every(([key, { stamp }]) => b.get(key)?.stamp === stamp);
}

export function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    return ifMissing(error) ?? [];
  }
}

/** Whether the path is missing, or has only directories and keep files. One that cannot be read is not empty. */
export function isEmpty(path: string): boolean {
  try {
    const stats = lstatIfPresent(path);
    return (
      stats === undefined ||
      (stats.isDirectory() && namesIn(path).every((name) => isKeepFile(name) || isEmpty(`${path}/${name}`)))
    );
  } catch {
    return false;
  }
}

/** Returns undefined unless the path still leads to the scanned file. */
export function openScanned({ path, stats }: Pick<LocalFile, "path" | "stats">): number | undefined {
  let fd: number;
  try {
    fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  } catch (error) {
    if (hasCode(error, "ENOENT", "ENOTDIR", "ELOOP")) return undefined;
    throw error;
  }
  const now = fstatSync(fd);
  if (now.isFile() && now.dev === stats.dev && now.ino === stats.ino) return fd;
  closeSync(fd);
  return undefined;
}
