// Sandboxes as host directories, owned by the task's user, with a `latest` symlink beside them.
import { chownSync, existsSync, mkdirSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { readdir, readFile, rm, statfs } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { assert } from "../../kernel/assert.ts";
import { FORMER_IDS_MAX } from "../limits.ts";
import type { ContainerLogs, Sandboxes } from "../ports.ts";
import { RuntimeFailure } from "../runtime.ts";
import { currentUserName, findAccount } from "../runtimes/accounts.ts";
import { diskUsage } from "../runtimes/disk-usage.ts";
import { mountPoints, rejectIfMounted } from "../runtimes/mount-points.ts";

const DIR_MODE = 0o755;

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
    create: async (relativePath, user) => create(absolute(relativePath), user === agentUser ? null : user),
    async remove(relativePath) {
      const path = absolute(relativePath);
      await rejectIfMounted(path, await readMounts());
      await rm(path, { recursive: true, force: true });
      await logs?.remove(path);
    },
    usage: (relativePath) => diskUsage(absolute(relativePath)),
    async freeFraction() {
      // The sandboxes may be on a disk of their own.
      const { bavail, blocks } = await statfs(join(root, "slaves")).catch(() => statfs(root));
      return blocks === 0 ? 1 : bavail / blocks;
    },
  };
}

/** Uses synchronous calls: they do not wait for the disk, and the thread pool would cost ten times as much. */
function create(path: string, user: string | null): string {
  mkdirSync(path, { recursive: true, mode: DIR_MODE });
  if (user !== null && process.getuid?.() === 0) chownToUser(path, user);
  updateLatestLink(path);
  return path;
}

/** Leaves the owner unchanged for a user that exists only in the image. The runtime validates that user. */
function chownToUser(path: string, user: string): void {
  const account = findAccount(user, readText("/etc/passwd"), readText("/etc/group"));
  if (account !== undefined) chownSync(path, account.uid, account.gid);
}

/**
 * Reads synchronously: every launch reads the file, so it is in the page cache, and an async read would cost ten times
 * as much.
 */
function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    throw new RuntimeFailure("launch-failed", `cannot read ${path}`, { cause: error });
  }
}

/** Replaces any existing `latest` link atomically. */
function updateLatestLink(path: string): void {
  const latest = join(dirname(path), "latest");
  if (trySymlink(path, latest)) return;
  const tempLink = join(dirname(path), `.latest-${basename(path)}`);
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
