// Serves sandbox files by their real path or by a virtual one: /frameworks/F/executors/E/runs/latest/…. Nothing outside
// the sandboxes is served, even if a task creates or swaps symlinks during a request.
import { constants, type Stats } from "node:fs";
import { type FileHandle, lstat, open, readdir, readFile, realpath, stat } from "node:fs/promises";
import { isAbsolute, join, sep } from "node:path";
import type { FileError, FileSource, ListedFile, OpenedFile } from "../../http/file-source.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { FILES_LISTED_MAX } from "../limits.ts";
import { withResolvedPath } from "../sandboxes/untrusted-path.ts";
import { leavesForShare } from "../shares/find-share.ts";

/**
 * Whether the client may read a path.
 * @param realPath the resolved path, inside the work directory
 */
export type CanRead = (realPath: string) => boolean;

/** @param workDirectory the agent's work directory */
export function sandboxFileSource(workDirectory: string, canRead: CanRead = () => true): FileSource {
  return {
    open: (path) => openFile(workDirectory, path, canRead),
    list: (path) => listDir(workDirectory, path, canRead),
  };
}

async function openFile(
  workDirectory: string,
  requestedPath: string,
  canRead: CanRead,
): Promise<Result<OpenedFile, FileError>> {
  const found = await openInSandboxes(workDirectory, requestedPath);
  if (found === null) return err("missing");
  if (!canRead(found.realPath)) return await forbidden(found);
  if (found.stats.isFile()) return ok({ handle: found.handle, size: found.stats.size });
  await found.handle.close();
  return err(found.stats.isDirectory() ? "is-directory" : "missing");
}

/** Lists up to FILES_LISTED_MAX entries, sorted by name. */
async function listDir(
  workDirectory: string,
  requestedPath: string,
  canRead: CanRead,
): Promise<Result<readonly ListedFile[], FileError>> {
  const found = await openInSandboxes(workDirectory, requestedPath);
  if (found === null) return err("missing");
  if (!canRead(found.realPath)) return await forbidden(found);
  try {
    if (!found.stats.isDirectory()) return err("not-a-directory");
    // Read through the open handle: the path may refer to another directory by now.
    const dir = `/proc/self/fd/${found.handle.fd}`;
    const names = (await readdir(dir)).sort().slice(0, FILES_LISTED_MAX);
    const owners = await readOwners();
    const files: ListedFile[] = [];
    for (const name of names) {
      const stats = await lstat(join(dir, name)).catch(() => null);
      if (stats !== null) files.push({ path: join(requestedPath, name), stats, ...owners(stats) });
    }
    return ok(files);
  } finally {
    await found.handle.close();
  }
}

async function forbidden({ handle }: OpenedEntry): Promise<Result<never, FileError>> {
  await handle.close();
  return err("forbidden");
}

interface OpenedEntry {
  readonly handle: FileHandle;
  readonly stats: Stats;
  readonly realPath: string;
}

/** The directories that contain sandboxes: for tasks and executors, and for standalone containers. */
const SANDBOX_ROOTS = ["slaves", "containers"] as const;

/** The caller closes the handle. */
export async function openInSandboxes(
  workDirectory: string,
  requestedPath: string,
): Promise<OpenedEntry | null> {
  for (const name of SANDBOX_ROOTS) {
    // The directory may not exist yet.
    const root = await realpath(join(workDirectory, name)).catch(() => null);
    if (root === null) continue;
    for (const candidate of await candidates(root, requestedPath)) {
      const found = await openWithin(root, candidate).catch(() => null);
      if (found !== null) return found;
    }
  }
  return null;
}

/** Without O_NONBLOCK, a task's lease on the file would block the open. */
const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK;

async function openWithin(root: string, candidate: string): Promise<OpenedEntry | null> {
  if (await leavesForShare(root, isAbsolute(candidate) ? candidate : `${process.cwd()}/${candidate}`))
    return null;
  const realPath = await realpath(candidate);
  if (!realPath.startsWith(root + sep)) return null;
  const openEntry = async (path: string) => {
    const stats = await stat(path);
    // Opening a device can have side effects, and opening a FIFO would block.
    return stats.isFile() || stats.isDirectory()
      ? { handle: await open(path, READ_FLAGS), stats, realPath }
      : null;
  };
  return await withResolvedPath(realPath, openEntry, { from: root });
}

/** A virtual path contains no agent id, so every id that this agent has had is tried. */
async function candidates(root: string, requestedPath: string): Promise<string[]> {
  if (!requestedPath.startsWith("/frameworks/")) return [requestedPath];
  return (await readdir(root)).map((agentId) => join(root, agentId, requestedPath));
}

/** Resolves user and group ids to this machine's names. */
async function readOwners(): Promise<(stats: Stats) => { readonly user: string; readonly group: string }> {
  const [users, groups] = await Promise.all([readIdNames("/etc/passwd"), readIdNames("/etc/group")]);
  return ({ uid, gid }) => ({ user: users.get(uid) ?? String(uid), group: groups.get(gid) ?? String(gid) });
}

async function readIdNames(file: string): Promise<ReadonlyMap<number, string>> {
  const text = await readFile(file, "utf8").catch(() => "");
  const rows = text.split("\n").map((line) => line.split(":"));
  return new Map(rows.map(([name = "", , id = ""]) => [Number(id || Number.NaN), name]));
}
