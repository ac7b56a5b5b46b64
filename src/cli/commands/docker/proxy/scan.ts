// Lists the files of a mounted path on this machine. It follows no symlink.
import { lstatSync, readdirSync, type Stats } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { UPLOAD_BYTES_MAX, UPLOAD_ENTRIES_MAX } from "../../../../contract/uploads/limits.ts";
import { RECREATE_ADVICE } from "../../../../frameworks/docker/uploads/api.ts";
import { ifMissing, resolveLinks } from "./binds.ts";

export interface LocalFile {
  readonly path: string;
  readonly stats: Stats;
  /** Changes whenever the file does. */
  readonly stamp: string;
}

/** By the path in the volume. A directory precedes its entries. */
export type Listing = ReadonlyMap<string, LocalFile>;

const LIMITS = { bytes: UPLOAD_BYTES_MAX, entries: UPLOAD_ENTRIES_MAX };
const ADVICE =
  "Mount a smaller directory, cover its large parts with volumes, or copy the files into a named volume";

export function stampOf({ mode, size, ino, ctimeMs, mtimeMs }: Stats, isDirectory = false): string {
  return isDirectory ? `${mode}` : [mode, size, ino, ctimeMs, mtimeMs].join(" ");
}

export function lstatIfPresent(path: string): Stats | undefined {
  try {
    return lstatSync(path);
  } catch (error) {
    return ifMissing(error);
  }
}

/** A symlink that appeared later, for example in a checkout, could lead to any file of the user. */
export async function assertSamePath(real: string): Promise<void> {
  if ((await resolveLinks(real)) !== real)
    throw new Error(`${real} now leads through a symbolic link. ${RECREATE_ADVICE}`);
}

/**
 * @param key the path's name in the volume
 * @param skipped names in the volume that are left out, with everything below them
 * @throws Error as soon as a limit is exceeded
 */
export async function scan(
  real: string,
  key: string,
  skipped: ReadonlySet<string>,
  limits = LIMITS,
): Promise<Listing> {
  await assertSamePath(real);
  const files = new Map<string, LocalFile>();
  let bytes = 0;
  const pending = [{ path: real, key }];
  for (const { path, key } of pending) {
    const stats = skipped.has(key) ? undefined : lstatIfPresent(path);
    if (stats === undefined || !(stats.isFile() || stats.isDirectory() || stats.isSymbolicLink())) continue;
    files.set(key, { path, stats, stamp: stampOf(stats, stats.isDirectory()) });
    if (stats.isFile()) bytes += stats.size;
    if (bytes > limits.bytes)
      throw new Error(`it has more than ${limits.bytes / 2 ** 20} MiB (UPLOAD_BYTES_MAX). ${ADVICE}`);
    if (files.size > limits.entries)
      throw new Error(`it has more than ${limits.entries} files (UPLOAD_ENTRIES_MAX). ${ADVICE}`);
    // Synchronous calls are several times faster, and the pauses keep the proxy's streams going.
    if (files.size % 500 === 0) await setImmediate();
    if (stats.isDirectory())
      for (const name of namesIn(path)) pending.push({ path: `${path}/${name}`, key: `${key}/${name}` });
  }
  return files;
}

export function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    return ifMissing(error) ?? [];
  }
}
