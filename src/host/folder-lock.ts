// An exclusive lock on a data directory. It is a kernel lock (flock), so it is released when its holder dies or the
// machine restarts. Node has no flock API, so the `flock` program from util-linux or busybox locks our file descriptor.
// Without that program, a lock file records the holder (lock-holder.ts) and is ignored once that process is gone. Each
// method records its own lock before it checks for the other, so that a container with the program and one without
// cannot both acquire the directory.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Tracer } from "../kernel/ports.ts";
import { FolderInUse } from "./folder-in-use.ts";
import { type Holder, isAlive, openBeacon, ownHolder, readHolder } from "./lock-holder.ts";

export interface FolderLock {
  /** "name": the `flock` program is missing, so a lock file records the holder. */
  readonly by: "kernel" | "name";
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
export async function lockFolder(folder: string, options: LockOptions = {}): Promise<FolderLock> {
  await mkdir(folder, { recursive: true });
  const path = join(folder, LOCK_FILE);
  // A raw descriptor, because an unreferenced FileHandle would be garbage-collected and release the lock.
  const file = openSync(path, "a+");
  const taken = await flock(file, options.program ?? "flock");
  if (taken === "held") {
    closeSync(file);
    throw new FolderInUse(folder, await readHolder(path));
  }
  if (taken === "taken") return lockedByKernel(folder, file);
  closeSync(file);
  return lockByName(folder);
}

async function lockedByKernel(folder: string, file: number): Promise<FolderLock> {
  const named = join(folder, HOLDER_FILE);
  ftruncateSync(file);
  writeSync(file, JSON.stringify(await ownHolder(null)));
  const release = async (): Promise<void> => {
    ftruncateSync(file);
    closeSync(file);
  };
  const other = await readHolder(named);
  if (other !== null && (await isAlive(folder, other))) {
    await release();
    throw new FolderInUse(folder, other, named);
  }
  await removeHolder(folder, named, other);
  return { by: "kernel", release };
}

/** For daemons, whose operators should install `flock`. */
export function sayHowLocked({ by }: FolderLock, folder: string, tracer: Tracer): void {
  if (by === "kernel") return;
  const reason = `flock (util-linux or busybox) is not installed: ${folder} is locked with the file ${HOLDER_FILE} instead`;
  tracer.warn("directory locked without flock", { reason });
}

/** Returns "unknown" if the program is missing or failed. */
function flock(file: number, program: string): Promise<"taken" | "held" | "unknown"> {
  return new Promise((resolve) => {
    const child = spawn(program, ["-n", "-x", "3"], { stdio: ["ignore", "ignore", "ignore", file] });
    child.once("error", () => resolve("unknown"));
    child.once("exit", (code) => resolve(code === 0 ? "taken" : code === 1 ? "held" : "unknown"));
  });
}

async function lockByName(folder: string): Promise<FolderLock> {
  const path = join(folder, HOLDER_FILE);
  const held = await readHolder(path);
  if (held !== null) {
    if (await isAlive(folder, held)) throw new FolderInUse(folder, held, path);
    await removeStale(folder, path, held);
  }
  const beacon = await openBeacon(folder, `lock.${nonce()}.sock`);
  const release = async (): Promise<void> => {
    await rm(path, { force: true });
    await beacon.close();
  };
  try {
    await writeFile(path, JSON.stringify(await ownHolder(beacon.name)), { flag: "wx" });
  } catch {
    await beacon.close();
    throw new FolderInUse(folder, await readHolder(path), path);
  }
  const byKernel = join(folder, LOCK_FILE);
  const other = await readHolder(byKernel);
  if (other !== null && (await isAlive(folder, other))) {
    await release();
    throw new FolderInUse(folder, other, byKernel);
  }
  return { by: "name", release };
}

/** Two processes may both find the lock stale. If one removes the other's new lock file, it restores it. */
async function removeStale(folder: string, path: string, stale: Holder): Promise<void> {
  const away = `${path}.${nonce()}`;
  await rename(path, away).catch(() => undefined);
  const moved = await readHolder(away);
  if (moved !== null && JSON.stringify(moved) !== JSON.stringify(stale)) {
    await rename(away, path);
    throw new FolderInUse(folder, moved);
  }
  await removeHolder(folder, away, stale);
}

async function removeHolder(folder: string, path: string, holder: Holder | null): Promise<void> {
  await rm(path, { force: true });
  if (holder?.socket != null) await rm(join(folder, holder.socket), { force: true });
}

function nonce(): string {
  return randomBytes(8).toString("hex");
}
