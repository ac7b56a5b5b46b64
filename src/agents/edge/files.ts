// Serves sandbox files by their real path or by a virtual one: /frameworks/F/executors/E/runs/latest/…. Nothing outside
// the sandboxes is served, even if a task creates or swaps symlinks during a request.
import { constants, type Stats } from "node:fs";
import { type FileHandle, lstat, open, readdir, readFile, readlink, realpath, stat } from "node:fs/promises";
import { join, sep } from "node:path";
import type { FileFault, FileShelf, ListedFile, OpenedFile } from "../../contract/file-shelf.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { FILES_LISTED_MAX } from "../limits.ts";

/**
 * Whether the client may read a path.
 * @param realPath the resolved path, inside the work directory
 */
export type MaySee = (place: string) => boolean;

/** @param workDirectory the agent's work directory */
export function sandboxShelf(workDirectory: string, maySee: MaySee = () => true): FileShelf {
  return {
    open: (path) => openFile(workDirectory, path, maySee),
    list: (path) => listFolder(workDirectory, path, maySee),
  };
}

async function openFile(
  workDirectory: string,
  wanted: string,
  maySee: MaySee,
): Promise<Result<OpenedFile, FileFault>> {
  const found = await firstWithin(workDirectory, wanted);
  if (found === null) return err("missing");
  if (!maySee(found.place)) return await forbidden(found);
  if (found.stats.isFile()) return ok({ handle: found.handle, size: found.stats.size });
  await found.handle.close();
  return err(found.stats.isDirectory() ? "is-folder" : "missing");
}

/** Lists up to FILES_LISTED_MAX entries, sorted by name. */
async function listFolder(
  workDirectory: string,
  wanted: string,
  maySee: MaySee,
): Promise<Result<readonly ListedFile[], FileFault>> {
  const found = await firstWithin(workDirectory, wanted);
  if (found === null) return err("missing");
  if (!maySee(found.place)) return await forbidden(found);
  try {
    if (!found.stats.isDirectory()) return err("is-no-folder");
    // Read through the open handle: the path may refer to another directory by now.
    const folder = `/proc/self/fd/${found.handle.fd}`;
    const names = (await readdir(folder)).sort().slice(0, FILES_LISTED_MAX);
    const owners = await readOwners();
    const files: ListedFile[] = [];
    for (const name of names) {
      const stats = await lstat(join(folder, name)).catch(() => null);
      if (stats !== null) files.push({ path: join(wanted, name), stats, ...owners(stats) });
    }
    return ok(files);
  } finally {
    await found.handle.close();
  }
}

async function forbidden({ handle }: Found): Promise<Result<never, FileFault>> {
  await handle.close();
  return err("forbidden");
}

interface Found {
  readonly handle: FileHandle;
  readonly stats: Stats;
  readonly place: string;
}

/** The directories that contain sandboxes: for tasks and executors, and for standalone containers. */
const HOMES = ["slaves", "containers"] as const;

async function firstWithin(workDirectory: string, wanted: string): Promise<Found | null> {
  for (const name of HOMES) {
    // The directory may not exist yet.
    const home = await realpath(join(workDirectory, name)).catch(() => null);
    if (home === null) continue;
    for (const candidate of await candidates(home, wanted)) {
      const found = await openWithin(home, candidate).catch(() => null);
      if (found !== null) return found;
    }
  }
  return null;
}

/**
 * Opens the path, then asks the kernel where the open file is (agents run on Linux). A check by path, before or after
 * the open, would be racy, because the task can swap a symlink in between.
 */
async function openWithin(home: string, candidate: string): Promise<Found | null> {
  if (!(await isToBeOpened(candidate))) return null;
  // O_NONBLOCK avoids waiting for a writer if the path has been replaced by a FIFO.
  const handle = await open(candidate, constants.O_RDONLY | constants.O_NONBLOCK).catch(() => null);
  if (handle === null) return null;
  try {
    const stats = await handle.stat();
    const place = await readlink(`/proc/self/fd/${handle.fd}`);
    if (place.startsWith(home + sep)) return { handle, stats, place };
  } catch (error) {
    await handle.close();
    throw error;
  }
  await handle.close();
  return null;
}

/** Checked before opening, because opening a device can have side effects. */
async function isToBeOpened(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isFile() || found.isDirectory(),
    () => false,
  );
}

/** A virtual path contains no agent id, so every id that this agent has had is tried. */
async function candidates(home: string, wanted: string): Promise<string[]> {
  if (!wanted.startsWith("/frameworks/")) return [wanted];
  return (await readdir(home)).map((agentId) => join(home, agentId, wanted));
}

/** Resolves user and group ids to this machine's names. */
async function readOwners(): Promise<(stats: Stats) => { readonly user: string; readonly group: string }> {
  const [users, groups] = await Promise.all([namesIn("/etc/passwd"), namesIn("/etc/group")]);
  return ({ uid, gid }) => ({ user: users.get(uid) ?? String(uid), group: groups.get(gid) ?? String(gid) });
}

async function namesIn(file: string): Promise<ReadonlyMap<number, string>> {
  const text = await readFile(file, "utf8").catch(() => "");
  const rows = text.split("\n").map((line) => line.split(":"));
  return new Map(rows.map(([name = "", , id = ""]) => [Number(id || Number.NaN), name]));
}
