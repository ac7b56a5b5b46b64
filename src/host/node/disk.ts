// Implements the Disk port on a directory, with fs/promises. `sync` is fdatasync.

import { constants, write } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { mkdir, open, readdir, readFile, rename, rm } from "node:fs/promises";
import { dirname, join, relative, resolve, sep } from "node:path";
import { syncDir } from "../../files/replace.ts";
import { assert } from "../../kernel/assert.ts";
import { hasCode } from "../../kernel/errors.ts";
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import { plainBytes } from "./plain-bytes.ts";

/** Only the owner has access to the log and its copies, because they contain tasks' environments and credentials. */
export const PRIVATE_FILE_MODE = 0o600;
export const PRIVATE_DIR_MODE = 0o700;

/** @param root created if necessary. Paths cannot escape it. */
export function createNodeDisk(root: string): Disk {
  const rootDir = resolve(root);
  return {
    list: (directory) => orIfMissing(readdir(resolveInside(rootDir, directory)), []),
    read: (path) => orIfMissing(readFile(resolveInside(rootDir, path)).then(plainBytes), undefined),
    open: async (path) =>
      nodeFile(resolveInside(rootDir, path), await openOrCreate(resolveInside(rootDir, path))),
    rename: (from, to) => rename(resolveInside(rootDir, from), resolveInside(rootDir, to)),
    remove: (path) => rm(resolveInside(rootDir, path), { force: true }),
    makeDirectory: (directory) => makeDurableDirectory(resolveInside(rootDir, directory)),
    syncDirectory: (directory) => syncDir(resolveInside(rootDir, directory)),
  };
}

/** For tools: opens only existing files, and only for reading. */
export function createReadOnlyNodeDisk(root: string): Disk {
  const rootDir = resolve(root);
  const openFile = async (path: string): Promise<DiskFile> => nodeFile(path, await open(path, "r"));
  return { ...createNodeDisk(root), open: (path) => openFile(resolveInside(rootDir, path)) };
}

function nodeFile(path: string, handle: FileHandle): DiskFile {
  let durable: Promise<FileHandle> | undefined;
  return {
    size: async () => (await handle.stat()).size,
    read: (offset, length) => readFully(handle, offset, length),
    write: (offset, bytes) => writeFully(handle, offset, bytes),
    async writeDurably(offset, bytes) {
      durable ??= open(path, constants.O_RDWR | constants.O_DSYNC);
      await writeAt((await durable).fd, offset, bytes);
    },
    truncate: (size) => handle.truncate(size),
    sync: () => handle.datasync(),
    async close() {
      await (await durable)?.close();
      await handle.close();
    },
  };
}

/** "a+" ignores write offsets, "r+" does not create the file, and "w+" truncates it. */
async function openOrCreate(path: string): Promise<FileHandle> {
  try {
    return await open(path, "r+");
  } catch (error) {
    if (!hasCode(error, "ENOENT")) throw error;
    return open(path, "wx+", PRIVATE_FILE_MODE);
  }
}

async function readFully(handle: FileHandle, offset: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await handle.read(bytes, filled, length - filled, offset + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

/** Loops, because a write may be partial. */
async function writeFully(handle: FileHandle, offset: number, bytes: Uint8Array): Promise<void> {
  let written = 0;
  while (written < bytes.length) {
    const { bytesWritten } = await handle.write(bytes, written, bytes.length - written, offset + written);
    written += bytesWritten;
  }
}

/** Uses the callback API, because every commit waits for this write and FileHandle's promises are slower. */
function writeAt(descriptor: number, offset: number, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const from = (written: number): void =>
      write(descriptor, bytes, written, bytes.length - written, offset + written, (error, count) => {
        if (error !== null) reject(error);
        else if (written + count < bytes.length) from(written + count);
        else resolve();
      });
    from(0);
  });
}

async function makeDurableDirectory(path: string): Promise<void> {
  const first = await mkdir(path, { recursive: true });
  if (first === undefined) return;
  const stop = dirname(first);
  for (let each = dirname(path); each.length >= stop.length; each = dirname(each)) {
    await syncDir(each);
    if (each === stop) return;
  }
}

async function orIfMissing<Value, Fallback>(
  action: Promise<Value>,
  fallback: Fallback,
): Promise<Value | Fallback> {
  try {
    return await action;
  } catch (error) {
    if (hasCode(error, "ENOENT")) return fallback;
    throw error;
  }
}

function resolveInside(rootDir: string, path: string): string {
  const full = join(rootDir, path);
  const inside = relative(rootDir, full);
  assert(inside !== ".." && !inside.startsWith(`..${sep}`), "the path escapes the disk's root directory", {
    path,
  });
  return full;
}
