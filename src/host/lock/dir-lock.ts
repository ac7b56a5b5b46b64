// An exclusive lock on a data directory. It is a kernel lock (flock), so it is released when its holder dies or the
// machine restarts. Node has no flock API, so the `flock` program from util-linux or busybox locks our file descriptor.
// Without that program, a lock file records the holder (lock-holder.ts) and is ignored once that process is gone. Each
// method records its own lock before it checks for the other, so that a container with the program and one without
// cannot both acquire the directory.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { makeSearchableDirectory } from "../../files/umask.ts";
import { isDiskFull } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import { DirInUse } from "./dir-in-use.ts";
import {
  currentProcessHolder,
  isHolderAlive,
  type LockHolder,
  openLivenessSocket,
  readHolder,
} from "./lock-holder.ts";

export interface DirLock {
  /** "holder-file": the `flock` program is missing, so a lock file records the holder. */
  readonly method: "kernel" | "holder-file";
  release(): Promise<void>;
}

export interface LockOptions {
  /** The locking program. Overridden in tests. */
  readonly program?: string;
}

const LOCK_FILE = "lock";
const HOLDER_FILE = "lock.holder";

/**
 * Creates the directory if necessary.
 * @throws DirInUse
 */
export async function lockDir(dir: string, options: LockOptions = {}): Promise<DirLock> {
  // A master may be the first to create the parent of an agent's work directory.
  await makeSearchableDirectory(dirname(dir));
  await mkdir(dir, { recursive: true });
  const path = join(dir, LOCK_FILE);
  // A raw descriptor, because an unreferenced FileHandle would be garbage-collected and release the lock.
  const file = openSync(path, "a+");
  const result = await flock(file, options.program ?? "flock");
  if (result === "busy") {
    closeSync(file);
    throw new DirInUse(dir, await readHolder(path));
  }
  if (result === "acquired") return finishKernelLock(dir, file);
  closeSync(file);
  return lockWithHolderFile(dir);
}

async function finishKernelLock(dir: string, file: number): Promise<DirLock> {
  const holderPath = join(dir, HOLDER_FILE);
  ftruncateSync(file);
  try {
    writeSync(file, JSON.stringify(await currentProcessHolder(null)));
  } catch (error) {
    // The kernel holds the lock without the record, and a daemon must start before it can free space.
    if (!isDiskFull(error)) throw error;
  }
  const release = async (): Promise<void> => {
    ftruncateSync(file);
    closeSync(file);
  };
  const other = await readHolder(holderPath);
  if (other !== null && (await isHolderAlive(dir, other))) {
    await release();
    throw new DirInUse(dir, other, holderPath);
  }
  await removeHolder(dir, holderPath, other);
  return { method: "kernel", release };
}

/** Does not try to take the lock, which could make a starting daemon fail. */
export async function isLockedOnThisHost(dir: string): Promise<boolean> {
  const holder = (await readHolder(join(dir, LOCK_FILE))) ?? (await readHolder(join(dir, HOLDER_FILE)));
  return holder?.host === hostname() && (await isHolderAlive(dir, holder));
}

/** For daemons, whose operators should install `flock`. */
export function warnIfNoFlock({ method }: DirLock, dir: string, logger: Logger): void {
  if (method === "kernel") return;
  const reason = `flock (util-linux or busybox) is not installed: ${dir} is locked with the file ${HOLDER_FILE} instead`;
  logger.warn("directory locked without flock", { reason });
}

/** Returns "unknown" if the program is missing or failed. */
function flock(file: number, program: string): Promise<"acquired" | "busy" | "unknown"> {
  return new Promise((resolve) => {
    const child = spawn(program, ["-n", "-x", "3"], { stdio: ["ignore", "ignore", "ignore", file] });
    child.once("error", () => resolve("unknown"));
    child.once("exit", (code) => resolve(code === 0 ? "acquired" : code === 1 ? "busy" : "unknown"));
  });
}

async function lockWithHolderFile(dir: string): Promise<DirLock> {
  const path = join(dir, HOLDER_FILE);
  const held = await readHolder(path);
  if (held !== null) {
    if (await isHolderAlive(dir, held)) throw new DirInUse(dir, held, path);
    await removeStale(dir, path, held);
  }
  const livenessSocket = await openLivenessSocket(dir, `lock.${nonce()}.sock`);
  const release = async (): Promise<void> => {
    await rm(path, { force: true });
    await livenessSocket.close();
  };
  try {
    await writeFile(path, JSON.stringify(await currentProcessHolder(livenessSocket.name)), { flag: "wx" });
  } catch {
    await livenessSocket.close();
    throw new DirInUse(dir, await readHolder(path), path);
  }
  const kernelLockPath = join(dir, LOCK_FILE);
  const other = await readHolder(kernelLockPath);
  if (other !== null && (await isHolderAlive(dir, other))) {
    await release();
    throw new DirInUse(dir, other, kernelLockPath);
  }
  return { method: "holder-file", release };
}

/** Two processes may both find the lock stale. If one removes the other's new lock file, it restores it. */
async function removeStale(dir: string, path: string, stale: LockHolder): Promise<void> {
  const movedPath = `${path}.${nonce()}`;
  await rename(path, movedPath).catch(() => undefined);
  const moved = await readHolder(movedPath);
  if (moved !== null && JSON.stringify(moved) !== JSON.stringify(stale)) {
    await rename(movedPath, path);
    throw new DirInUse(dir, moved);
  }
  await removeHolder(dir, movedPath, stale);
}

async function removeHolder(dir: string, path: string, holder: LockHolder | null): Promise<void> {
  await rm(path, { force: true });
  if (holder?.socket != null) await rm(join(dir, holder.socket), { force: true });
}

function nonce(): string {
  return randomBytes(8).toString("hex");
}
