// Reads files with bad sectors. A media error counts as corruption, which peers can repair. Other errors, such as a
// lack of file descriptors or permissions, are rethrown.
import type { Disk, DiskFile } from "../../kernel/ports.ts";
import { SALVAGE_ATTEMPTS_MAX, SALVAGE_BLOCK_BYTES } from "../limits.ts";

/** Linux error codes that indicate a media error or a file system checksum failure. */
const MEDIA_ERRORS: ReadonlySet<unknown> = new Set(["EIO", "EBADMSG", "EUCLEAN", "ENODATA"]);

export interface Salvaged {
  /** The whole file, with zeros in place of unreadable blocks. */
  readonly bytes: Uint8Array;
  /** The first offset that was unreadable on every attempt, if any. */
  readonly unreadable: { readonly offset: number; readonly why: string } | undefined;
}

export function isMediaError(error: unknown): error is Error {
  return error instanceof Error && "code" in error && MEDIA_ERRORS.has(error.code);
}

/** Returns undefined if the file does not exist. */
export async function salvage(disk: Disk, path: string): Promise<Salvaged | undefined> {
  try {
    const bytes = await disk.read(path);
    return bytes === undefined ? undefined : { bytes, unreadable: undefined };
  } catch (error) {
    if (!isMediaError(error)) throw error;
    return salvageByBlock(disk, path, error);
  }
}

async function salvageByBlock(disk: Disk, path: string, first: Error): Promise<Salvaged> {
  const opened = await withRetries(async () => {
    const file = await disk.open(path);
    return { file, bytes: await file.size() };
  });
  if (opened instanceof Error)
    return { bytes: new Uint8Array(0), unreadable: { offset: 0, why: first.message } };
  try {
    return await readBlocks(opened.file, opened.bytes);
  } finally {
    await opened.file.close();
  }
}

async function readBlocks(file: DiskFile, size: number): Promise<Salvaged> {
  const bytes = new Uint8Array(size);
  let unreadable: Salvaged["unreadable"];
  for (let offset = 0; offset < size; offset += SALVAGE_BLOCK_BYTES) {
    const block = await withRetries(() => file.read(offset, Math.min(SALVAGE_BLOCK_BYTES, size - offset)));
    if (block instanceof Error) unreadable ??= { offset, why: block.message };
    else bytes.set(block, offset);
  }
  return { bytes, unreadable };
}

/** Retries the action and returns the media error if every attempt fails. */
async function withRetries<Value>(action: () => Promise<Value>): Promise<Value | Error> {
  for (let tries = 1; ; tries++) {
    try {
      return await action();
    } catch (error) {
      if (!isMediaError(error)) throw error;
      if (tries >= SALVAGE_ATTEMPTS_MAX) return error;
    }
  }
}
