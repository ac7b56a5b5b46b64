// Fills a new volume from a backup. The data directory appears last, so it is either complete or absent.
import { execFile } from "node:child_process";
import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { syncDir } from "../volumes/host-volumes.ts";
import type { Restic } from "./restic.ts";
import { hasData } from "./source.ts";

export async function restoreVolume(restic: Restic, volumeDir: string, backupId: string): Promise<void> {
  if (await hasData(volumeDir)) return;
  const staging = join(volumeDir, "restoring");
  await rm(staging, { recursive: true, force: true });
  await mkdir(staging, { mode: 0o700 });
  const { stdout: help } = await restic.run(["restore", "--help"]);
  const sparse = help.includes("--sparse") ? ["--sparse"] : [];
  // The lock of a prune on the lost machine must not delay a restore. restic verifies all data that it reads.
  await restic.run(["restore", "--no-lock", ...sparse, `--target=${staging}`, backupId]);
  await promisify(execFile)("sync", ["-f", staging]);
  await rename(join(staging, "data"), join(volumeDir, "data"));
  await syncDir(volumeDir);
  await rm(staging, { recursive: true, force: true });
}
