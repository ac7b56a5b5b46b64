// Persistent volumes as host directories.

import { lstat, mkdir, readdir, rmdir, stat, unlink } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import { pathDigest } from "../../files/path-digest.ts";
import { syncDir } from "../../files/replace.ts";
import { errorMessage, hasCode } from "../../kernel/errors.ts";
import { canSnapshot } from "../backups/source.ts";
import { orElse } from "../expected-errors.ts";
import type { Volumes } from "../ports.ts";
import { diskUsage } from "../runtimes/disk-usage.ts";
import { isMountPoint } from "../runtimes/mount-points.ts";
import { emptyDir } from "./empty-dir.ts";
import type { Quotas } from "./quotas.ts";
import { RBD_DIRECTORY } from "./rbd/paths.ts";

const DIR_MODE = 0o755;
/** `volumes/roles/<role>/<id>` */
const VOLUME_PATH_DEPTH = 4;

/** @param workDir the agent's work directory */
export function createHostVolumes(workDir: string, quotas?: Quotas, isEnforcing = false): Volumes {
  // Operators reset an agent with `rm -r` of its work directory, which would delete the data of a volume mounted there.
  const cephRoot = `/run/tepui-ceph/${pathDigest(workDir)}`;
  const absolute = (path: string) => resolve(dirname(path) === RBD_DIRECTORY ? cephRoot : workDir, path);
  return {
    absolute,
    usage: (path) => diskUsage(absolute(path)),
    hasSnapshots: (path) => canSnapshot(absolute(path)),
    space: () => measureDisk(absolute("volumes")).catch(() => measureDisk(workDir)),
    create: ({ path, mounted }, limitMb) => {
      const dir = absolute(path);
      const work = async () => {
        assertLocal(path);
        if (mounted) return await assertMounted(dir);
        await createVolume(dir, isEnforcing ? quotas : undefined);
        // A limit from the time when the agent enforced sizes must not outlast a resize.
        await quotas?.limit(dir, isEnforcing ? (limitMb ?? 0) : 0);
      };
      return withErrorContext(`cannot create the persistent volume at ${dir}`, work);
    },
    remove: ({ path, mounted }) => {
      const dir = absolute(path);
      const work = async () => {
        assertLocal(path);
        await (mounted ? emptyDisk(dir) : removeVolume(dir));
      };
      return withErrorContext(`cannot remove the persistent volume at ${dir}`, work);
    },
  };
}

function assertLocal(path: string): void {
  if (dirname(path) === RBD_DIRECTORY) throw new Error("it is the mount point of a Ceph volume");
}

async function withErrorContext(context: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    throw new Error(`${context}: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}

/** Syncs even if the directory already exists: an earlier attempt may have crashed between mkdir and the sync. */
async function createVolume(dir: string, quotas: Quotas | undefined): Promise<void> {
  await createParents(dirname(dir));
  if ((await lstat(dir).catch(() => undefined)) === undefined) await quotas?.createSubvolume(dir);
  await mkdir(dir, { mode: DIR_MODE }).catch(async (error: unknown) => {
    if (!hasCode(error, "EEXIST") || !(await lstat(dir)).isDirectory()) throw error;
  });
  if (quotas !== undefined && (await readdir(dir)).length === 0) await quotas.assignProject(dir);
  let ancestor = dir;
  for (let level = 0; level < VOLUME_PATH_DEPTH; level++) {
    ancestor = dirname(ancestor);
    await syncDir(ancestor);
  }
}

/** The parents may include symlinks that the operator created. */
async function createParents(dir: string): Promise<void> {
  const found = await stat(dir).catch(() => undefined);
  if (found !== undefined) return;
  await createParents(dirname(dir));
  await mkdir(dir, { mode: DIR_MODE }).catch((error: unknown) => {
    if (!hasCode(error, "EEXIST")) throw error;
  });
}

/** If the disk is not mounted, data would go to the underlying file system and be hidden by the next mount. */
async function assertMounted(dir: string): Promise<void> {
  if (!(await isMountPoint(dir))) throw new Error("no disk is mounted there");
}

async function emptyDisk(dir: string): Promise<void> {
  await assertMounted(dir);
  await emptyDir(dir);
}

async function removeVolume(dir: string): Promise<void> {
  const found = await lstat(dir).catch(orElse(undefined, "ENOENT", "ENOTDIR"));
  if (found === undefined) return;
  if (found.isDirectory()) {
    await emptyDir(dir);
    await rmdir(dir);
  } else await unlink(dir);
  await syncDir(dirname(dir));
}
