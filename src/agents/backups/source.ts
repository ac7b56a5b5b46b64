// The directory that restic reads: a snapshot of the volume, or the volume itself behind a restricted mount.
import { existsSync, readFileSync } from "node:fs";
import { mkdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Clock } from "../../kernel/ports.ts";
import { BULK, run } from "../programs/run.ts";
import { DEFAULT_PATH } from "../runtimes/programs.ts";
import { isSubvolume } from "../volumes/quotas.ts";
import type { RunOptions } from "./restic.ts";

const MOUNT = `mount -n --bind -o ro,nosymfollow "$1" "$2" && findmnt -no OPTIONS "$2" | grep -q nosymfollow &&
cd "$2" && shift 2 && exec "$@"`;

const MARK_CHANGED = readFileSync(new URL("./mark-changed.sh", import.meta.url), "utf8");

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
  return await run(["unshare", ...args, "true"]).then(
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
  await run(["btrfs", "subvolume", "snapshot", "-r", volumeDir, snapshot], BULK);
  try {
    return await work();
  } finally {
    await removeSnapshot(snapshot);
  }
}

export async function removeSnapshot(snapshot: string): Promise<void> {
  if (existsSync(snapshot)) await run(["btrfs", "subvolume", "delete", snapshot], BULK);
}

export async function hasData(volumeDir: string): Promise<boolean> {
  return (await stat(join(volumeDir, "data")).catch(() => undefined))?.isDirectory() === true;
}

/** A snapshot has an empty directory with this inode in place of each subvolume inside the volume. */
const SUBVOLUME_STUB_INODE = "2";

export async function refuseSubvolumes(snapshot: string): Promise<void> {
  const stub = ["-type", "d", "-inum", SUBVOLUME_STUB_INODE, "-printf", "%P", "-quit"];
  const path = await run(["find", join(snapshot, "data"), ...stub], BULK);
  if (path !== "")
    throw new Error(`a snapshot would leave out the subvolume ${path}: use --consistency pause`);
}

/** File times come from a coarse clock. */
const TIME_GRANULARITY_SECONDS = 1;

/**
 * restic skips a file whose times are as in its last snapshot, but a write through `mmap` changes them only if the page
 * is clean. After a sync, all pages are, so only the files that have changed since can hide a write.
 * @returns a function that gives those files a new change time, for restic to read them again
 */
export async function trackChanges(volumeDir: string, clock: Clock): Promise<() => Promise<void>> {
  const since = await syncVolume(volumeDir, clock);
  // With -execdir, no symlink that a task creates meanwhile is followed. It refuses a PATH with relative entries.
  const args = ["data", "-type", "f", "-newerct", since, "-execdir", "touch", "-hac", "{}", "+"];
  // find fails if a file vanishes.
  return async () =>
    void (await run(["find", ...args], { ...BULK, cwd: volumeDir, env: { PATH: DEFAULT_PATH } }).catch(
      () => null,
    ));
}

/**
 * Like `trackChanges`, for a snapshot of a block device, which can have a file's new data with its old times. The marks are
 * only in the snapshot, so restic reads those files in the next backup too.
 */
export async function trackChangesForSnapshot(volumeDir: string, clock: Clock, signal: AbortSignal) {
  const since = await syncVolume(volumeDir, clock, signal);
  const options = { ...BULK, env: { PATH: DEFAULT_PATH, LC_ALL: "C" }, signal };
  return (snapshot: string) =>
    run(["bash", "-c", MARK_CHANGED, "tepui-mark", volumeDir, snapshot, since], options);
}

/** @returns a time for find(1), before which all changes are durable */
async function syncVolume(volumeDir: string, clock: Clock, signal?: AbortSignal): Promise<string> {
  const since = `@${clock.wallMs() / 1_000 - TIME_GRANULARITY_SECONDS}`;
  await run(["sync", "-f", volumeDir], { ...BULK, signal });
  return since;
}
