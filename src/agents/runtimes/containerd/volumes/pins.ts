// Mounts that the agent makes on the host for runc to bind into a container: a source that no rename can replace, or shared
// storage. They are in a directory of their own, which is never deleted recursively, so no cleanup can reach their data.
import { type FileHandle, mkdir, readdir, rmdir, stat, unlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hasCode } from "../../../../kernel/errors.ts";
import { orElse } from "../../../expected-errors.ts";
import { attempt, plainEnvironment } from "../../../programs/run.ts";
import { exclusively } from "../../../volumes/named-data.ts";
import { UNMOUNT_TIMEOUT_MS } from "../../limits.ts";

/** Starts the names of the pins that keep a tmpfs volume alive. They stay until their container is removed. */
export const TMPFS_PREFIX = "tmpfs-";

export function pinsDirOf({ directory }: { readonly directory: string }, id: string): string {
  return join(directory, `${id}.mounts`);
}

export async function createMountPoint(path: string, isFile: boolean): Promise<void> {
  await mkdir(join(path, ".."), { recursive: true, mode: 0o700 });
  await (isFile ? writeFile(path, "", { flag: "wx" }) : mkdir(path));
}

/** Mounts the open inode itself, whatever its path has become. */
export async function pinHandle(handle: FileHandle, path: string, isFile: boolean): Promise<void> {
  await createMountPoint(path, isFile);
  await runMount("mount", ["--bind", "/proc/self/fd/3", path], { handle });
}

/**
 * Like `pinHandle`, with the mounts below the source. The pin is a slave, or its removal would also unmount the originals.
 * @param source the path of a descriptor
 * @returns the pin's path
 */
export async function pinTree(source: string, path: string): Promise<string> {
  await createMountPoint(path, !(await stat(source)).isDirectory());
  await runMount("mount", ["--rbind", "--make-rslave", source, path]);
  return path;
}

/** Runs mount(8) or umount(8) without helper programs. @throws Error with the reason that it printed */
export async function runMount(
  program: "mount" | "umount",
  args: readonly string[],
  { handle, timeoutMs }: { readonly handle?: FileHandle; readonly timeoutMs?: number } = {},
): Promise<void> {
  const options = { env: plainEnvironment(), fd: handle?.fd, timeoutMs };
  const { code, stderr } = await attempt([program, "--no-canonicalize", "--internal-only", ...args], options);
  const [line = ""] = stderr.split("\n");
  if (code !== 0) throw new Error(line.replace(/^\w+: (?:\/.*?: )?/, "").replace(/\.$/, ""));
}

/**
 * Idempotent. A container that has been created keeps its own mounts.
 * @param isRunning keep the container's tmpfs volumes available to others
 */
export async function removePins(dir: string, isRunning = false): Promise<void> {
  const names = await readdir(dir).catch(orElse(undefined, "ENOENT"));
  if (names === undefined) return;
  for (const name of names) {
    if (!name.startsWith(TMPFS_PREFIX)) await removePin(join(dir, name));
    else if (!isRunning) await exclusively(TMPFS_PREFIX, () => removePin(join(dir, name)));
  }
  await rmdir(dir).catch(orElse(undefined, "ENOENT", "ENOTEMPTY"));
}

/** None of these steps reads from the mounted file system, whose server may be down. */
async function removePin(path: string): Promise<void> {
  const remove = () =>
    rmdir(path).catch((error: unknown) => (hasCode(error, "ENOTDIR") ? unlink(path) : Promise.reject(error)));
  if (
    await remove()
      .catch(orElse(undefined, "ENOENT"))
      .then(() => true, orElse(false, "EBUSY"))
  )
    return;
  // If only the release of the file system hangs, the mount is detached already.
  await runMount("umount", ["--lazy", path], { timeoutMs: UNMOUNT_TIMEOUT_MS }).catch(() => undefined);
  await remove();
}
