// Creates a named volume's data directory on first use. The directory is prepared under another name and then renamed,
// so after a crash it is either complete or absent.
import { execFile } from "node:child_process";
import { chmod, chown, lstat, mkdir, mkdtemp, readdir, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { hasCode } from "../../kernel/errors.ts";
import type { NamedVolumeMount } from "../runtime.ts";
import type { Account } from "../runtimes/accounts.ts";
import { syncDir } from "./host-volumes.ts";

const STAGING_PREFIX = "staging-";
const DIR_MODE = 0o755;

/**
 * Copies the initial contents into `data`, with their owner and mode.
 * @param scratch an empty directory for temporary files
 */
export type FillVolume = (data: string, scratch: string) => Promise<void>;

/** The initializations in progress, by data directory: several containers may start at once. */
const inProgress = new Map<string, Promise<void>>();

/** @param account owns the directory unless `fill` sets another owner */
export async function ensureVolumeData(
  data: string,
  volume: NamedVolumeMount,
  account: Account | undefined,
  fill: FillVolume | undefined,
): Promise<void> {
  while (inProgress.has(data)) await inProgress.get(data)?.catch(() => undefined);
  const work = initialize(data, volume, account, fill).finally(() => inProgress.delete(data));
  inProgress.set(data, work);
  await work;
}

async function initialize(
  data: string,
  { name, initialized }: NamedVolumeMount,
  account: Account | undefined,
  fill: FillVolume | undefined,
): Promise<void> {
  if (await exists(data)) return;
  const dir = dirname(data);
  if (initialized || !(await exists(dir))) {
    throw new Error(
      `the data of volume "${name}" is missing on this agent. Restore the directory, or run ` +
        `\`tepui volume rm ${name}\` to start again with an empty volume`,
    );
  }
  for (const entry of await readdir(dir)) {
    if (entry.startsWith(STAGING_PREFIX)) await rm(join(dir, entry), { recursive: true, force: true });
  }
  // A copy that a crashed agent left running must not write into this attempt.
  const staging = await mkdtemp(join(dir, STAGING_PREFIX));
  const [staged, scratch] = [join(staging, "data"), join(staging, "scratch")];
  try {
    await Promise.all([mkdir(staged), mkdir(scratch)]);
    await chmod(staged, DIR_MODE);
    if (account !== undefined && account.uid !== 0) await chown(staged, account.uid, account.gid);
    await fill?.(staged, scratch);
    if ((await readdir(staged)).length === 0) await syncDir(staged);
    else await promisify(execFile)("sync", ["-f", staged]);
    await rename(staged, data);
    await syncDir(dir);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** An unreadable path is an error, because it must not be taken for a missing one. */
async function exists(path: string): Promise<boolean> {
  try {
    await lstat(path);
    return true;
  } catch (error) {
    if (hasCode(error, "ENOENT")) return false;
    throw error;
  }
}
