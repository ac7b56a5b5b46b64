// Resolves the directories that the rule host-mounts lists. An operator's symlink is followed, and one that a task may have
// created is not.
import type { Stats } from "node:fs";
import { lstat, readlink } from "node:fs/promises";
import { join } from "node:path";
import type { WorkloadPolicy } from "../../access/workload-policy.ts";
import { isWithinAny } from "../../contract/workload-policy/host-paths.ts";
import type { HostWriters } from "../runtime.ts";
import { resolvePath } from "../sandboxes/untrusted-path.ts";
import { findShare, SYMLINKS_MAX } from "../shares/find-share.ts";
import { assertResponds } from "../shares/probes.ts";

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** A task that is root on the host needs no symlink, so a mount of `/` counts only with the rights of other users. */
export function hostWritersOf(policies: readonly WorkloadPolicy[]): HostWriters {
  const listed = new Set(policies.flatMap(({ hostMounts }) => hostMounts));
  return {
    directories: [...listed].filter((path) => path !== "/"),
    hasUsers: listed.has("/") || policies.some(({ plainProcesses }) => plainProcesses),
  };
}

/** An untrusted symlink stays in the result, so no resolved path lies within it. @throws UnresponsiveShare */
export async function resolveListed(path: string, writers: HostWriters): Promise<string> {
  if ((await isShareRoot(path)) || (await resolvePath(path)) === path) return path;
  const directories = await Promise.all(
    writers.directories.map(async (each) =>
      (await isShareRoot(each)) ? each : await followTrustedLinks(each, writers),
    ),
  );
  return await followTrustedLinks(path, { ...writers, directories });
}

/** A mount point has no symlinks, so its share need not respond. For any other path on a share, it must. */
async function isShareRoot(path: string): Promise<boolean> {
  const found = await findShare(path);
  if (found?.share.point === path) return true;
  if (found !== undefined) await assertResponds(found);
  return false;
}

/** Stops at the first name that a task can replace, and appends the remaining names as they are. */
export async function followTrustedLinks(path: string, writers: HostWriters): Promise<string> {
  let [dir, pending, links] = ["/", path.split("/"), 0];
  while (pending.length > 0 && links <= SYMLINKS_MAX) {
    const [name = "", ...rest] = pending;
    const entry = join(dir, name);
    const stats = isWithinAny(writers.directories, dir) ? null : await lstat(entry).catch(() => null);
    if (stats === null || (writers.hasUsers && isOpenToUsers(stats))) break;
    if (stats.isSymbolicLink()) {
      const target = await readlink(entry);
      [dir, pending] = [target.startsWith("/") ? "/" : dir, [...target.split("/"), ...rest]];
      links++;
    } else [dir, pending] = [entry, rest];
  }
  return join(dir, pending.join("/"), ".");
}

function isOpenToUsers(stats: Stats): boolean {
  const { uid, mode } = stats;
  const isShared = stats.isDirectory() && (mode & WRITABLE_BY_OTHERS) !== 0 && (mode & STICKY) === 0;
  return isShared || (uid !== 0 && uid !== process.getuid?.());
}
