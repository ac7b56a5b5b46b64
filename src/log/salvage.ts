// Reads files with bad sectors. A media error counts as corruption, which peers can repair. Other errors, such as a
// lack of file descriptors or permissions, are rethrown.
import type { Disk, DiskFile } from "../kernel/ports.ts";
import { UNREADABLE_PIECE_BYTES, UNREADABLE_TRIES_MAX } from "./limits.ts";

/** Linux error codes that indicate a media error or a file system checksum failure. */
const MEDIUM_ERRORS: ReadonlySet<unknown> = new Set(["EIO", "EBADMSG", "EUCLEAN", "ENODATA"]);

export interface Salvaged {
  /** The whole file, with zeros in place of unreadable blocks. */
  readonly bytes: Uint8Array;
  /** The first offset that was unreadable on every attempt, if any. */
  readonly unreadable: { readonly offset: number; readonly why: string } | undefined;
}

export function isMediumError(error: unknown): error is Error {
  return error instanceof Error && "code" in error && MEDIUM_ERRORS.has(error.code);
}

/** Returns undefined if the file does not exist. */
export async function salvage(disk: Disk, path: string): Promise<Salvaged | undefined> {
  try {
    const bytes = await disk.read(path);
    return bytes === undefined ? undefined : { bytes, unreadable: undefined };
  } catch (error) {
    if (!isMediumError(error)) throw error;
    return salvageInPieces(disk, path, error);
  }
}

async function salvageInPieces(disk: Disk, path: string, first: Error): Promise<Salvaged> {
  const opened = await attempt(async () => {
    const file = await disk.open(path);
    return { file, bytes: await file.size() };
  });
  if (opened instanceof Error)
    return { bytes: new Uint8Array(0), unreadable: { offset: 0, why: first.message } };
  try {
    return await readPieces(opened.file, opened.bytes);
  } finally {
    await opened.file.close();
  }
}

async function readPieces(file: DiskFile, size: number): Promise<Salvaged> {
  const bytes = new Uint8Array(size);
  let unreadable: Salvaged["unreadable"];
  for (let offset = 0; offset < size; offset += UNREADABLE_PIECE_BYTES) {
    const piece = await attempt(() => file.read(offset, Math.min(UNREADABLE_PIECE_BYTES, size - offset)));
    if (piece instanceof Error) unreadable ??= { offset, why: piece.message };
    else bytes.set(piece, offset);
  }
  return { bytes, unreadable };
}

/** Retries the action and returns the media error if every attempt fails. */
async function attempt<Value>(action: () => Promise<Value>): Promise<Value | Error> {
  for (let tries = 1; ; tries++) {
    try {
      return await action();
    } catch (error) {
      if (!isMediumError(error)) throw error;
      if (tries >= UNREADABLE_TRIES_MAX) return error;
    }
  }
}
