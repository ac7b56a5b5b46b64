// Holds a directory to a size by its file system: with a project quota on XFS and ext4, or a qgroup on Btrfs. The
// operator turns quotas on. Without them, or if a program fails, only the agent's measurements enforce the size.
import { createHash } from "node:crypto";
import { readFile, stat, statfs } from "node:fs/promises";
import { dirname } from "node:path";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { succeeds } from "../expected-errors.ts";
import { run } from "../programs/run.ts";
import { mountPoints } from "../runtimes/mount-points.ts";

const BTRFS_MAGIC = 0x9123683e;
const SUBVOLUME_INODE = 256n;
/** The agent uses the project IDs from this one up to its double, and leaves the lower ones to the operator. */
const PROJECT_ID_MIN = 2 ** 30;

export class Quotas {
  readonly #logger: Logger;
  /** By device: a mount point, if the file system enforces project quotas. */
  readonly #mounts = new Map<bigint, string | undefined>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Creates the directory if it must be a subvolume to get a limit. */
  createSubvolume(dir: string): Promise<void> {
    return this.#attempt(dir, async () => {
      const parent = dirname(dir);
      if ((await isBtrfs(parent)) && (await hasQgroups(parent)))
        await run(["btrfs", "subvolume", "create", dir]);
    });
  }

  /** Makes new files count toward the directory's limit. It must contain only directories. */
  assignProject(dir: string): Promise<void> {
    return this.#attempt(dir, async () => {
      const { dev, ino } = await stat(dir, { bigint: true });
      if ((await this.#projectMount(dir, dev)) !== undefined)
        await run(["chattr", "-R", "+P", "-p", `${projectId(ino)}`, dir]);
    });
  }

  /** Affects only a directory from `createSubvolume` or `assignProject`. @param megabytes 0 removes the limit */
  limit(dir: string, megabytes: number): Promise<void> {
    return this.#attempt(dir, async () => {
      const { dev, ino } = await stat(dir, { bigint: true });
      const size = `${Math.ceil(megabytes * 1024)}k`;
      const mount = await this.#projectMount(dir, dev);
      if (mount !== undefined)
        await run(["xfs_quota", "-x", "-f", "-c", `limit -p bhard=${size} ${projectId(ino)}`, mount]);
      else if (await isSubvolume(dir))
        await run(["btrfs", "qgroup", "limit", megabytes === 0 ? "none" : size, dir]);
    });
  }

  async #projectMount(dir: string, device: bigint): Promise<string | undefined> {
    if (this.#mounts.has(device)) return this.#mounts.get(device);
    // Each subvolume is a device of its own.
    if (await isBtrfs(dir)) return undefined;
    const lines = (await readFile("/proc/self/mountinfo", "utf8")).split("\n");
    const withQuotas = lines.filter((line) => / - (xfs|ext4) \S+ \S*\bprjquota\b/.test(line));
    let found: string | undefined;
    for (const mount of mountPoints(withQuotas.join("\n")))
      if ((await stat(mount, { bigint: true }).catch(() => undefined))?.dev === device) found ??= mount;
    this.#mounts.set(device, found);
    return found;
  }

  #attempt(dir: string, work: () => Promise<void>): Promise<void> {
    return work().catch((error: unknown) =>
      this.#logger.warn("cannot set a file system quota", { dir, error: errorMessage(error) }),
    );
  }
}

export async function isSubvolume(dir: string): Promise<boolean> {
  return (await stat(dir, { bigint: true })).ino === SUBVOLUME_INODE && (await isBtrfs(dir));
}

async function isBtrfs(dir: string): Promise<boolean> {
  return (await statfs(dir)).type === BTRFS_MAGIC;
}

function hasQgroups(dir: string): Promise<boolean> {
  return succeeds(run(["btrfs", "qgroup", "show", "-f", dir]));
}

/** The inode number is unique while the directory exists, so no table of IDs is needed. Only XFS has larger ones. */
function projectId(inode: bigint): number {
  const hash = () => createHash("sha256").update(`${inode}`).digest().readUInt32BE();
  return PROJECT_ID_MIN + (inode < PROJECT_ID_MIN ? Number(inode) : hash() % PROJECT_ID_MIN);
}
