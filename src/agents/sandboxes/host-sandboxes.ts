// Sandboxes as host directories, owned by the task's user, with a `latest` symlink beside them.

import { chmodSync, chownSync, existsSync, mkdirSync, renameSync, symlinkSync } from "node:fs";
import { readdir, readFile, realpath, unlink, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import { assert } from "../../kernel/assert.ts";
import { orElse } from "../expected-errors.ts";
import { FORMER_IDS_MAX } from "../limits.ts";
import type { ContainerLogs, Sandboxes } from "../ports.ts";
import { currentUserName } from "../runtimes/accounts.ts";
import { diskUsage } from "../runtimes/disk-usage.ts";
import { findHostUser } from "../runtimes/host-users.ts";
import { mountPoints, rejectIfMounted } from "../runtimes/mount-points.ts";
import { removeAllEmptyParents, removeEmptyParents } from "./empty-parents.ts";
import { NESTED_SANDBOXES, outermostSandbox, podVolumeLink } from "./layout.ts";
import { PATH_IS_GONE, withSandbox } from "./untrusted-path.ts";
import { removeTree } from "./untrusted-tree.ts";

const DIR_MODE = 0o755;
const PRIVATE_DIR_MODE = 0o700;

/** @param workDir the agent's work directory; created if missing */
export function createHostSandboxes(workDir: string, logs?: ContainerLogs): Sandboxes {
  const root = resolve(workDir);
  const agentUser = currentUserName();
  const absolute = (relativePath: string): string => {
    const path = resolve(root, relativePath);
    assert(path.startsWith(`${root}/`), "a sandbox must be inside the work directory", { relativePath });
    return path;
  };
  // Concurrent removals share one read, because a sweep can remove thousands of sandboxes.
  let mounts: Promise<ReadonlySet<string>> | null = null;
  const readMounts = () => {
    mounts ??= readFile("/proc/self/mountinfo", "utf8")
      .then(mountPoints)
      .finally(() => {
        mounts = null;
      });
    return mounts;
  };
  return {
    absolute,
    create: async (relativePath, user, isPrivate = false) =>
      create(absolute(relativePath), user === agentUser ? null : user, isPrivate),
    async remove(relativePath) {
      const path = absolute(relativePath);
      await rejectIfMounted(path, await readMounts());
      await withSandbox(dirname(path), (parent) => removeTree(join(parent, basename(path)))).catch(
        orElse(undefined, ...PATH_IS_GONE),
      );
      if (outermostSandbox(path) === path)
        await unlink(podVolumeLink(path)).catch(orElse(undefined, ...PATH_IS_GONE));
      await logs?.remove(path);
      removeEmptyParents(root, dirname(relativePath));
    },
    writeFile: (relativePath, name, text) =>
      withSandbox(absolute(relativePath), async (dir) => {
        // The task may have put a link there, which an exclusive creation does not follow.
        await unlink(join(dir, name)).catch(orElse(undefined, ...PATH_IS_GONE));
        await writeFile(join(dir, name), text, { flag: "wx" });
      }),
    removeLeftovers: (isStopped) => removeAllEmptyParents(root, isStopped),
    async trustPodVolume({ sandbox, volumes = [], mounts = [] }) {
      const linked = [...volumes, ...mounts.filter((mount) => mount.kind === "host")];
      const volume = linked.findLast(({ target }) => target === NESTED_SANDBOXES);
      if (volume !== undefined) trySymlink(await realpath(volume.source), podVolumeLink(sandbox));
    },
    usage: (relativePath) => diskUsage(absolute(relativePath)),
    // The sandboxes may be on a disk of their own.
    space: () => measureDisk(join(root, "slaves")).catch(() => measureDisk(root)),
  };
}

async function create(path: string, user: string | null, isPrivate: boolean): Promise<string> {
  await withSandbox(path, (dir) => createDir(dir, user, isPrivate), { creates: true });
  await withSandbox(dirname(path), async (parent) => updateLatestLink(parent, path));
  return path;
}

/** Uses synchronous calls: they do not wait for the disk, and the thread pool would cost ten times as much. */
async function createDir(path: string, user: string | null, isPrivate: boolean): Promise<void> {
  mkdirSync(path, { recursive: true, mode: DIR_MODE });
  const isRoot = process.getuid?.() === 0;
  // A launch that the agent's restart interrupted may have given the sandbox to its user.
  if (isPrivate && isRoot) chownSync(path, 0, 0);
  if (isPrivate) chmodSync(path, PRIVATE_DIR_MODE);
  // The owner stays unchanged for a user that exists only in the image. The runtime validates that user.
  const account =
    user !== null && isRoot && !isPrivate ? await findHostUser(user).catch(() => undefined) : undefined;
  if (account !== undefined) chownSync(path, account.uid, account.gid);
}

/** Replaces any existing `latest` link atomically. */
function updateLatestLink(parent: string, path: string): void {
  const latest = join(parent, "latest");
  if (trySymlink(path, latest)) return;
  const tempLink = join(parent, `.latest-${basename(path)}`);
  // The temporary link may remain from an agent that was killed.
  trySymlink(path, tempLink);
  renameSync(tempLink, latest);
}

/** Returns false if the path already exists. */
function trySymlink(target: string, path: string): boolean {
  try {
    symlinkSync(target, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

/** The ids under which the work directory has had sandboxes, latest first. Their directories are never collected. */
export async function listAgentIds(workDir: string): Promise<readonly string[]> {
  const root = join(workDir, "slaves");
  const ids = (await readdir(root).catch(() => [])).filter((id) => existsSync(join(root, id, "frameworks")));
  return ids.sort((a, b) => b.localeCompare(a, "en", { numeric: true })).slice(0, FORMER_IDS_MAX);
}
