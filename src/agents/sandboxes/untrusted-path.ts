// Opens a path in which a task can replace a directory with a symlink at any moment. The path is resolved, the result is
// checked, and then it is opened one name at a time without following symlinks. Asking the kernel for the path of an open
// file is no substitute: a symlink through /proc/PID/root leads to another mount namespace, where any file can have any path.
import { closeSync, constants, fstat, open } from "node:fs";
import { lstat, mkdir, readlink, realpath } from "node:fs/promises";
import { basename, dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { isWithinAny } from "../../contract/workload-policy/host-paths.ts";
import { orElse } from "../expected-errors.ts";
import { O_PATH } from "../files/file-tree.ts";
import { leavesForShare } from "../shares/find-share.ts";
import { assertResponds } from "../shares/probes.ts";
import { DIR_MODE } from "../volumes/contents/handles.ts";
import { outermostSandbox, podVolumeLink } from "./layout.ts";

const openFd = promisify(open);

/** Gets a path that no task can redirect. It is valid until the promise settles, also in the agent's child processes. */
export type UsePath<T> = (path: string) => Promise<T>;

export interface PathOptions {
  /** Create missing directories. */
  readonly creates?: boolean;
}

/** The error codes for a path that is missing, or that a task has replaced. */
export const PATH_IS_GONE = ["ENOENT", "ENOTDIR", "ELOOP"] as const;

/** Like realpath, but the end of the path may be missing. Returns null for a dangling symlink. */
export async function resolvePath(path: string): Promise<string | null> {
  // Checked first, because a concurrent launch may be creating the directory.
  if ((await lstat(path).catch(() => null)) !== null) return await realpath(path).catch(() => null);
  const parent = dirname(path) === path ? null : await resolvePath(dirname(path));
  return parent === null ? null : join(parent, basename(path));
}

/**
 * Follows only the symlinks that stay in the outermost sandbox, or in the volume that its pod has for nested sandboxes.
 * That sandbox itself needs no system call, because only the agent can write to its parents.
 * @param path a sandbox, or its directory of nested sandboxes
 */
export async function withSandbox<T>(path: string, use: UsePath<T>, options?: PathOptions): Promise<T> {
  const outermost = outermostSandbox(path);
  if (outermost === path) return await use(path);
  const root = await realpath(outermost);
  if (await leavesForShare(root, path)) await assertResponds(path);
  const resolved = await resolvePath(path);
  const from = resolved !== null && isWithinAny([root], resolved) ? root : "/";
  if (resolved === null || (from !== root && !(await isInPodVolume(outermost, resolved))))
    throw symlinkError(`a symbolic link leads ${path} out of the parent container's sandbox`);
  // With the dot, the path can be opened with O_NOFOLLOW.
  return await withResolvedPath(resolved, (dir) => use(`${dir}/.`), { ...options, from });
}

async function isInPodVolume(sandbox: string, path: string): Promise<boolean> {
  const volume = await readlink(podVolumeLink(sandbox)).catch(() => null);
  return volume !== null && isWithinAny([volume], path);
}

/**
 * Rejects if the path has a symlink.
 * @param from a parent of the path that no task can replace
 */
export async function withResolvedPath<T>(
  path: string,
  use: UsePath<T>,
  { from = "/", creates = false }: PathOptions & { readonly from?: string } = {},
): Promise<T> {
  let fd = await openFd(from, O_PATH);
  try {
    for (const name of relative(from, path).split("/").filter(Boolean)) {
      const parent = fd;
      const entry = `/proc/self/fd/${fd}/${name}`;
      fd = await openEntry(entry, creates).catch((error: Error) => {
        // A descriptor's path means nothing to the user.
        throw Object.assign(error, { message: error.message.replace(entry, () => path) });
      });
      closeSync(parent);
    }
    return await use(sharedPathOf({ fd }));
  } finally {
    // Synchronous, so that a launch resolves before the exit of its command is reported.
    closeSync(fd);
  }
}

/** The path by which another process of the agent's user reaches an open file. */
export function sharedPathOf({ fd }: { readonly fd: number }): string {
  return `/proc/${process.pid}/fd/${fd}`;
}

/** An agent that is not root has its tasks' permissions. If Node has file capabilities, it also hides its descriptors. */
export function sharesDescriptors(): boolean {
  return process.getuid?.() === 0;
}

async function openEntry(entry: string, creates: boolean): Promise<number> {
  const flags = O_PATH | constants.O_NOFOLLOW;
  // O_DIRECTORY also triggers an automount.
  const dir = await openFd(entry, flags | constants.O_DIRECTORY).catch(orElse(undefined, ...PATH_IS_GONE));
  if (dir !== undefined) return dir;
  if (creates) await mkdir(entry, DIR_MODE).catch(orElse(undefined, "EEXIST"));
  const fd = await openFd(entry, flags);
  try {
    if ((await promisify(fstat)(fd)).isSymbolicLink())
      throw symlinkError(`${entry} changed while it was being opened`);
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

function symlinkError(message: string): Error {
  return Object.assign(new Error(message), { code: "ELOOP" });
}
