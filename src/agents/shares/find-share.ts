// A share is a mounted file system that depends on a server or a daemon, so any system call on it can block forever.
// This file finds the share that a path leads to, without touching it.
import { readFile, readlink } from "node:fs/promises";
import { join } from "node:path";
import { isWithinAny } from "../../contract/workload-policy/host-paths.ts";
import { type MountEntry, mountEntries } from "../runtimes/mount-points.ts";
import { isRbdMountPoint } from "../volumes/rbd/paths.ts";
import { SHARE_LIST_AGE_MS_MAX } from "./limits.ts";

/** The kernel's limit: path_resolution(7). */
export const SYMLINKS_MAX = 40;

const SHARE_TYPES =
  /^(?:nfs4?|cifs|smb3|autofs|fuse(?:blk)?(?:\..*)?|virtiofs|9p|afs|ceph|lustre|gpfs|beegfs|wekafs|panfs|pvfs2|gfs2|ocfs2)$/;

export interface PathOnShare {
  readonly share: MountEntry;
  /** Without the symlinks that lead to the share. */
  readonly path: string;
}

/** Nothing runs without the root file system, whatever its type is. */
export function isShare(entry: MountEntry): boolean {
  return entry.point !== "/" && (SHARE_TYPES.test(entry.type) || isCephVolume(entry));
}

export function isCephVolume({ source, point }: MountEntry): boolean {
  return /^\/dev\/(?:rbd|loop)\d/.test(source) && isRbdMountPoint(point);
}

let cached: { readonly at: number; readonly shares: Promise<readonly MountEntry[]> } | undefined;

/** Outer mounts come first. */
export function listShares(): Promise<readonly MountEntry[]> {
  const at = performance.now();
  if (cached === undefined || Math.abs(at - cached.at) > SHARE_LIST_AGE_MS_MAX)
    cached = { at, shares: readShares() };
  return cached.shares;
}

async function readShares(): Promise<readonly MountEntry[]> {
  const entries = mountEntries(await readFile("/proc/self/mountinfo", "utf8").catch(() => ""));
  return entries.filter(isShare).sort((a, b) => a.point.length - b.point.length);
}

/** Follows symlinks until the absolute path enters a share. Returns undefined if it enters none. */
export async function findShare(given: string): Promise<PathOnShare | undefined> {
  const shares = await listShares();
  let [dir, pending, links] = ["/", given.split("/").filter(Boolean), 0];
  while (shares.length > 0 && pending.length > 0 && links <= SYMLINKS_MAX) {
    const [name = "", ...rest] = pending;
    const entry = join(dir, name);
    if (shares.some(({ point }) => point === entry)) {
      const path = [entry, ...rest].join("/");
      const share = shares.findLast(
        ({ point }) => isWithinAny([point], entry) || `${path}/`.startsWith(`${point}/`),
      );
      return share && { share, path };
    }
    const target = await linkTarget(entry);
    if (target === undefined) return undefined;
    if (target === null) [dir, pending] = [entry, rest];
    else {
      [dir, pending] = [target.startsWith("/") ? "/" : dir, [...target.split("/").filter(Boolean), ...rest]];
      links++;
    }
  }
  return undefined;
}

/** Null for another kind of file, and undefined if the path is missing or inaccessible. */
function linkTarget(path: string): Promise<string | null | undefined> {
  return readlink(path).catch(({ code }: NodeJS.ErrnoException) => (code === "EINVAL" ? null : undefined));
}

/** Omits the paths that enter no share. */
export async function findShares(paths: readonly string[]): Promise<readonly PathOnShare[]> {
  const found = await Promise.all([...new Set(paths)].map(findShare));
  return found.filter((each) => each !== undefined);
}

/** Whether the path leads to a share that does not contain `root`, which has no symlinks. */
export async function leavesForShare(root: string, path: string): Promise<boolean> {
  const found = await findShare(path);
  return found !== undefined && !isWithinAny([found.share.point], root);
}
