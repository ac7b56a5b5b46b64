// Opens a path in a volume that tasks may be changing. The kernel resolves only single names, relative to an open
// directory and without following symlinks, so neither a symlink nor a concurrent rename can lead out of the volume.
import { constants } from "node:fs";
import { chmod, type FileHandle, mkdir, open, readlink, utimes, writeFile } from "node:fs/promises";
import { hasCode } from "../../../kernel/errors.ts";
import { orElse } from "../../expected-errors.ts";
import { O_PATH } from "../../files/file-tree.ts";
import { SYMLINKS_FOLLOWED } from "../../files/limits.ts";
import { DIR_MODE, inside } from "./handles.ts";
import { PLACEHOLDER_SECONDS } from "./placeholders.ts";

export interface VolumePath {
  /** Relative to the volume, and without symlinks. Empty for the volume itself. */
  readonly path: string;
  readonly isFile: boolean;
}

export interface OpenOptions {
  /** Create a missing path as a file. */
  readonly isFile?: boolean;
  /** Where the container sees the volume. Absolute symlinks are followed if they lead there. */
  readonly mountedAt?: string;
}

/**
 * Creates the path as a placeholder if it is missing, and closes the handle after `use`.
 * @throws Error if a symlink leads out of the volume
 */
export async function withVolumePath<T>(
  volume: string,
  path: string,
  { isFile = false, mountedAt }: OpenOptions,
  use: (found: VolumePath, handle: FileHandle) => Promise<T>,
): Promise<T> {
  const root = await open(volume, O_PATH | constants.O_DIRECTORY | constants.O_NOFOLLOW);
  const steps: { readonly name: string; readonly handle: FileHandle }[] = [];
  const current = () => steps.at(-1)?.handle ?? root;
  const ascend = async () => await steps.pop()?.handle.close();
  const outside = () => new Error(`a symbolic link leads "${path}" out of the volume`);
  try {
    let pending = namesOf(path);
    for (let links = 0, name = pending.shift(); name !== undefined; name = pending.shift()) {
      if (name === "..") {
        if (steps.length === 0) throw outside();
        await ascend();
        continue;
      }
      const entry = inside(current(), name);
      steps.push({ name, handle: await openOrCreate(entry, isFile && pending.length === 0) });
      const stats = await current().stat();
      if (stats.isDirectory()) continue;
      if (!stats.isSymbolicLink()) {
        if (pending.length > 0) throw new Error(`"${name}" in "${path}" is not a directory`);
        continue;
      }
      await ascend();
      if (++links > SYMLINKS_FOLLOWED) throw new Error(`"${path}" has too many levels of symbolic links`);
      let target = await readlink(entry);
      if (target.startsWith("/")) {
        if (mountedAt === undefined || !`${target}/`.startsWith(`${mountedAt}/`)) throw outside();
        while (steps.length > 0) await ascend();
        target = target.slice(mountedAt.length);
      }
      pending = [...namesOf(target), ...pending];
    }
    const isDirectory = (await current().stat()).isDirectory();
    return await use({ path: steps.map(({ name }) => name).join("/"), isFile: !isDirectory }, current());
  } finally {
    await Promise.all([root, ...steps.map(({ handle }) => handle)].map((handle) => handle.close()));
  }
}

function namesOf(path: string): string[] {
  return path.split("/").filter((name) => name !== "" && name !== ".");
}

async function openOrCreate(entry: Buffer, isFile: boolean): Promise<FileHandle> {
  const openEntry = () => open(entry, O_PATH | constants.O_NOFOLLOW);
  const existing = await openEntry().catch(orElse(undefined, "ENOENT"));
  if (existing !== undefined) return existing;
  try {
    await (isFile ? writeFile(entry, "", { flag: "wx" }) : mkdir(entry));
  } catch (error) {
    if (hasCode(error, "EEXIST")) return await openEntry();
    throw error;
  }
  const handle = await openEntry();
  // Some network file systems refuse these changes, and the path works without them.
  if (!isFile && (await handle.stat()).isDirectory())
    await chmod(inside(handle), DIR_MODE).catch(() => undefined);
  await utimes(inside(handle), PLACEHOLDER_SECONDS, PLACEHOLDER_SECONDS).catch(() => undefined);
  return handle;
}
