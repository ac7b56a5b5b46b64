// Works out what has changed since the last upload, and packs that.
import { constants } from "node:fs";
import { type FileHandle, open, readlink } from "node:fs/promises";
import { posix } from "node:path";
import type { HeaderData } from "tar";
import { TAR_END, tarPadding } from "../../../../contract/images/tar-entry.ts";
import { tarHeader } from "../../../../contract/images/tar-header.ts";
import {
  UPLOAD_CHANGES_ENTRY,
  type UploadChanges,
  type UploadState,
} from "../../../../contract/uploads/api.ts";
import { hasCode } from "../../../../kernel/errors.ts";
import type { Listing, LocalFile } from "./scan.ts";

const READ_BYTES = 1024 * 1024;

/** @returns undefined if there is nothing to upload */
export function changesOf(
  files: Listing,
  { stamps }: UploadState,
  skipped: ReadonlySet<string>,
): UploadChanges | undefined {
  // A missing path may be on a disk that is not mounted, or on another machine of the user.
  if (files.size === 0) return undefined;
  const isSkipped = (key: string): boolean =>
    skipped.has(key) || (key.includes("/") && isSkipped(posix.dirname(key)));
  const removed = Object.keys(stamps).filter((key) => !files.has(key) && !isSkipped(key));
  const changed = [...files].filter(([key, { stamp }]) => stamps[key] !== stamp);
  // The agent creates an empty directory itself, and gives it to the container's user.
  const isEmpty = files.size === 1 && [...files.values()].every(({ stats }) => stats.isDirectory());
  if (removed.length === 0 && (changed.length === 0 || isEmpty)) return undefined;
  return { stamps: Object.fromEntries(changed.map(([key, { stamp }]) => [key, stamp])), removed };
}

export async function* archiveOf(files: Listing, changes: UploadChanges): AsyncGenerator<Uint8Array> {
  const list = Buffer.from(JSON.stringify(changes));
  yield Buffer.concat([
    header({ path: UPLOAD_CHANGES_ENTRY, type: "File", size: list.length }),
    list,
    tarPadding(list.length),
  ]);
  for (const key of Object.keys(changes.stamps)) {
    const file = files.get(key);
    if (file !== undefined) yield* entryOf(key, file);
  }
  yield TAR_END;
}

/** Omits a file that was replaced after the scan. The next scan finds the new one. */
async function* entryOf(key: string, file: LocalFile): AsyncGenerator<Uint8Array> {
  const { mode, uid, gid, mtime } = file.stats;
  const fields = { path: key, mode: mode & 0o7777, uid, gid, mtime };
  if (file.stats.isDirectory()) return yield header({ ...fields, type: "Directory" });
  if (file.stats.isSymbolicLink()) {
    const linkpath = await readlink(file.path).catch(() => undefined);
    if (linkpath !== undefined) yield header({ ...fields, type: "SymbolicLink", linkpath });
    return;
  }
  const handle = await openScanned(file);
  if (handle === undefined) return;
  try {
    const { size } = file.stats;
    yield header({ ...fields, type: "File", size });
    for (let left = size; left > 0; ) {
      const { buffer, bytesRead } = await handle.read(Buffer.alloc(Math.min(left, READ_BYTES)));
      if (bytesRead === 0) throw new Error(`${file.path} changed while it was being read`);
      left -= bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
    const padding = tarPadding(size);
    if (padding.length > 0) yield padding;
  } finally {
    await handle.close();
  }
}

/** Returns undefined unless the path still leads to the scanned file, which has not shrunk. */
export async function openScanned({
  path,
  stats,
}: Omit<LocalFile, "stamp">): Promise<FileHandle | undefined> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const handle = await open(path, flags).catch((error: unknown) => {
    if (!hasCode(error, "ENOENT", "ENOTDIR", "ELOOP")) throw error;
  });
  if (handle === undefined) return undefined;
  const now = await handle.stat();
  if (now.isFile() && now.dev === stats.dev && now.ino === stats.ino && now.size >= stats.size) return handle;
  await handle.close();
  return undefined;
}

function header(fields: HeaderData): Buffer {
  return tarHeader({ mode: 0o644, size: 0, mtime: new Date(0), ...fields });
}
