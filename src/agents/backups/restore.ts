// Fills a new volume from a backup, or scratch space for a verification.

import { mkdir, rename, statfs } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { inodePressureOf } from "../../contract/metrics/disk-pressure.ts";
import { measureDisk } from "../../contract/metrics/disk-space.ts";
import { syncDir } from "../../files/replace.ts";
import { isAtLeast } from "../networks/configurations.ts";
import { BULK, run } from "../programs/run.ts";
import { takeFingerprint } from "./fingerprint.ts";
import { VERIFICATION_RESERVE_BYTES_MAX, VERIFICATION_RESERVE_FRACTION } from "./limits.ts";
import type { Fingerprint } from "./ports.ts";
import type { Restic } from "./restic.ts";
import { findRestic } from "./restic-version.ts";
import { hasData } from "./source.ts";

/** No volume's id starts with a dot. */
export const SCRATCH_PREFIX = ".verify-";

const XFS = 0x58465342;
/** XFS shows each ACL a second time under this name. restic 0.17 and later remove that as unexpected, and the ACL with it. */
const KEEP_XFS_ACLS = "--exclude-xattr=trusted.SGI_ACL_*";

/** The data directory appears last, so it is either complete or absent. */
export async function restoreVolume(
  restic: Restic,
  volumeDir: string,
  backupId: string,
): Promise<Fingerprint> {
  if (!(await hasData(volumeDir)))
    await withDirectory(join(volumeDir, "restoring"), async (staging) => {
      await extract(restic, staging, backupId, []);
      await run(["sync", "-f", staging], BULK);
      await rename(join(staging, "data"), join(volumeDir, "data"));
      await syncDir(volumeDir);
    });
  return await takeFingerprint({ cwd: volumeDir });
}

/** Without restic's cache, which another machine would not have. */
export async function restoreToScratch(
  restic: Restic,
  volumeDir: string,
  backupId: string,
  bytes: number,
): Promise<Fingerprint> {
  const space = await measureDisk(dirname(volumeDir));
  const remedy = "restore the backup into a new volume on another agent instead";
  if (inodePressureOf(space) !== "none") throw new Error(`the agent's disk is low on inodes: ${remedy}`);
  const reserve = Math.min(space.sizeBytes * VERIFICATION_RESERVE_FRACTION, VERIFICATION_RESERVE_BYTES_MAX);
  const [neededMb, freeMb] = [bytes, Math.max(0, space.freeBytes - reserve)].map((each) =>
    Math.ceil(each / 2 ** 20),
  );
  if (Number(neededMb) > Number(freeMb))
    throw new Error(`it needs ${neededMb} MB of scratch space, and ${freeMb} MB are free: ${remedy}`);
  return await withDirectory(
    join(dirname(volumeDir), SCRATCH_PREFIX + basename(volumeDir)),
    async (scratch) => {
      await extract(restic, scratch, backupId, ["--no-cache"]);
      return await takeFingerprint({ cwd: scratch });
    },
  );
}

async function withDirectory<Result>(path: string, work: (path: string) => Promise<Result>): Promise<Result> {
  // On a Ceph volume that hangs, Node's own removal would block all of its threads.
  const remove = () => run(["rm", "-rf", "--", path], BULK);
  await remove();
  await mkdir(path, { mode: 0o700 });
  return await work(path).finally(remove);
}

/** The lock of a prune on a lost machine must not delay a restore. restic verifies all data that it reads. */
async function extract(
  restic: Restic,
  target: string,
  backupId: string,
  flags: readonly string[],
): Promise<void> {
  const { version } = await findRestic();
  const canKeepAcls = isAtLeast(version, "0.18");
  if (isAtLeast(version, "0.17") && !canKeepAcls && (await statfs(target)).type === XFS)
    throw new Error(`restic ${version} loses ACLs on XFS: install restic 0.18 or newer`);
  const features = [
    ...(isAtLeast(version, "0.15") ? ["--sparse"] : []),
    ...(canKeepAcls ? [KEEP_XFS_ACLS] : []),
  ];
  await restic.run(["restore", "--no-lock", ...features, ...flags, `--target=${target}`, backupId]);
}
