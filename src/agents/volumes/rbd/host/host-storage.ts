// The `BlockStorage` of a real machine, and what it requires.

import { existsSync } from "node:fs";
import { succeeds } from "../../../expected-errors.ts";
import { findInstalled } from "../../../runtimes/programs.ts";
import type { BlockStorage } from "../block-storage.ts";
import { Commands } from "./commands.ts";
import { deviceSteps, RBD_DEVICES } from "./devices.ts";
import { fileSystemSteps } from "./file-systems.ts";
import { imageSteps } from "./images.ts";
import { shutdownSteps } from "./shutdown.ts";
import { snapshotSteps } from "./snapshots.ts";

const PACKAGES = {
  rbd: "ceph-common",
  ceph: "ceph-common",
  "mkfs.ext4": "e2fsprogs",
  resize2fs: "e2fsprogs",
};

/** Resolves to undefined if this process cannot attach images. */
export async function openBlockStorage(): Promise<BlockStorage | undefined> {
  if (process.getuid?.() !== 0 || (await missingCephPackages()).length > 0 || !(await hasKernelClient()))
    return undefined;
  const commands = new Commands();
  const storage = { ...imageSteps(commands), ...deviceSteps(commands), ...fileSystemSteps(commands) };
  return { ...storage, ...shutdownSteps(commands), snapshots: snapshotSteps(commands, storage) };
}

export async function missingCephPackages(): Promise<readonly string[]> {
  const missing = new Set<string>();
  for (const [program, name] of Object.entries(PACKAGES))
    if ((await findInstalled(program)) === undefined) missing.add(name);
  return [...missing];
}

/** `rbd` loads the module when it attaches the first image. */
export async function hasKernelClient(): Promise<boolean> {
  if (existsSync(RBD_DEVICES)) return true;
  return await succeeds(new Commands().run(["modprobe", "--dry-run", "rbd"]));
}
