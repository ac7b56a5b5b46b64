// The directory that restic reads: a Btrfs snapshot of the volume, or the volume itself behind a restricted mount.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { isSubvolume } from "../volumes/quotas.ts";
import type { RunOptions } from "./restic.ts";

const run = promisify(execFile);

const MOUNT = `mount -n --bind -o ro,nosymfollow "$1" "$2" && findmnt -no OPTIONS "$2" | grep -q nosymfollow &&
cd "$2" && shift 2 && exec "$@"`;

export interface Source extends Pick<RunOptions, "cwd" | "prefix"> {
  /** False if a running task could lead restic out of the volume. */
  readonly isConfined: boolean;
}

/**
 * restic runs as root and opens files by path, so a task could swap a directory for a symlink and have the host's files
 * backed up. The mount follows no symlink. It also gives each volume the same path, by which restic finds the previous
 * backup.
 */
export async function openSource(dir: string, mountPoint: string): Promise<Source> {
  await mkdir(mountPoint, { recursive: true, mode: 0o700 });
  const args = ["--mount", "--propagation=slave", "sh", "-c", MOUNT, "sh", dir, mountPoint];
  return await run("unshare", [...args, "true"]).then(
    () => ({ prefix: ["unshare", ...args], isConfined: true }),
    // An agent that is not root reads nothing that its tasks cannot.
    () => ({ cwd: dir, isConfined: process.getuid?.() !== 0 }),
  );
}

export async function canSnapshot(volumeDir: string): Promise<boolean> {
  return process.getuid?.() === 0 && (await isSubvolume(volumeDir));
}

/** Beside the volume, because a snapshot must be on the same file system. No volume's id starts with a dot. */
export function snapshotPathOf(volumeDir: string, persistenceId: string): string {
  return join(dirname(volumeDir), `${SNAPSHOT_PREFIX}${persistenceId}`);
}

export const SNAPSHOT_PREFIX = ".backup-";

export async function withSnapshot<Result>(
  volumeDir: string,
  snapshot: string,
  work: () => Promise<Result>,
): Promise<Result> {
  await removeSnapshot(snapshot);
  await run("btrfs", ["subvolume", "snapshot", "-r", volumeDir, snapshot]);
  try {
    return await work();
  } finally {
    await removeSnapshot(snapshot);
  }
}

export async function removeSnapshot(snapshot: string): Promise<void> {
  if (existsSync(snapshot)) await run("btrfs", ["subvolume", "delete", snapshot]);
}

export async function hasData(volumeDir: string): Promise<boolean> {
  return (await stat(join(volumeDir, "data")).catch(() => undefined))?.isDirectory() === true;
}
