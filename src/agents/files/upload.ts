// An uploaded archive. It is stored before it is read, so that all of it can be validated before anything is extracted.
import { randomUUID } from "node:crypto";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { join, posix } from "node:path";
import type { TarError } from "tar";
import { tarPadding } from "../../contract/images/tar-entry.ts";
import { type TarItem, tarEntries } from "../../contract/images/tar-reader.ts";
import { errorMessage } from "../../kernel/errors.ts";
import { openDecompressed } from "../fetcher/extract.ts";
import { atPath, FileError } from "./file-error.ts";
import { hostPath } from "./file-tree.ts";
import { ARCHIVE_BYTES_MAX, ARCHIVE_ENTRIES_MAX, ENTRY_BYTES, NAME_BYTES, PATH_BYTES } from "./limits.ts";

export interface ArchiveEntry {
  readonly kind: "file" | "directory" | "symlink" | "hardlink" | "fifo";
  /** Normalized, and relative to the destination, which is `.` itself. */
  readonly name: string;
  /** A symlink's text, or the normalized name of a hard link's target. */
  readonly target: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtime: Date;
  /** The disk space that the entry takes. */
  readonly diskBytes: number;
  content(): AsyncIterable<Uint8Array>;
}

/** Reads the archive from its start. Rejects with a FileError if it is invalid. */
export type ReadArchive = (visit: (entry: ArchiveEntry) => Promise<void>) => Promise<void>;

export interface UploadLimits {
  readonly bytes: number;
  readonly entries: number;
}

const KINDS: Readonly<Record<string, ArchiveEntry["kind"]>> = {
  File: "file",
  OldFile: "file",
  ContiguousFile: "file",
  Directory: "directory",
  GNUDumpDir: "directory",
  SymbolicLink: "symlink",
  Link: "hardlink",
  FIFO: "fifo",
};
const BLOCK_BYTES = 512;
const PATH_BYTES_PER_ENTRY = 256;
const ID_MAX = 0xffff_fffe;

const LIMITS: UploadLimits = { bytes: ARCHIVE_BYTES_MAX, entries: ARCHIVE_ENTRIES_MAX };

export function withUpload(
  body: AsyncIterable<Uint8Array>,
  directory: string,
  use: (read: ReadArchive) => Promise<void>,
  limits = LIMITS,
): Promise<void> {
  return withUploadedFile(
    body,
    directory,
    (file) => use((visit) => readEntries(file, limits, visit)),
    limits,
  );
}

/** @param directory holds the upload in a file without a name, which a crash cannot leave behind */
export async function withUploadedFile(
  body: AsyncIterable<Uint8Array>,
  directory: string,
  use: (file: FileHandle) => Promise<void>,
  limits = LIMITS,
): Promise<void> {
  const path = join(directory, `.upload-${randomUUID()}`);
  await using file = await atPath("the upload", () => open(path, "wx+", 0o600));
  await unlink(path);
  let size = 0;
  for await (const chunk of body) {
    size += chunk.length;
    assertSize(size, limits);
    await atPath("the upload", () => file.appendFile(chunk));
  }
  await use(file);
}

function assertSize(size: number, { bytes }: UploadLimits): void {
  if (size > bytes) throw new FileError(413, `the archive exceeds ${bytes} bytes (ARCHIVE_BYTES_MAX)`);
}

async function readEntries(
  handle: FileHandle,
  limits: UploadLimits,
  visit: (entry: ArchiveEntry) => Promise<void>,
): Promise<void> {
  const total = { bytes: 0, entries: 0, content: 0 };
  let isBlank = true;
  let lastSize = 0;
  async function* bytes(): AsyncGenerator<Buffer> {
    const source = await openDecompressed(hostPath({ handle }), new AbortController().signal);
    for await (const chunk of source as AsyncIterable<Buffer>) {
      total.bytes += chunk.length;
      assertSize(total.bytes, limits);
      // The parser rejects an archive without entries, which is valid.
      isBlank &&= chunk.every((byte) => byte === 0);
      yield chunk;
    }
    // Docker's clients can end a build context with the last file's content, without its padding.
    yield tarPadding(total.bytes);
  }
  try {
    for await (const entry of tarEntries(bytes())) {
      total.entries += 1 + Math.floor(Buffer.byteLength(entry.path) / PATH_BYTES_PER_ENTRY);
      total.content += entry.size;
      lastSize = entry.size;
      assertSize(total.content, limits);
      if (total.entries > limits.entries)
        throw new FileError(413, `the archive has more than ${limits.entries} entries (ARCHIVE_ENTRIES_MAX)`);
      await visit(toEntry(entry));
    }
  } catch (error) {
    if (error instanceof FileError) throw error;
    if (!isBlank || (error as TarError).tarCode !== "TAR_BAD_ARCHIVE")
      throw new FileError(400, `invalid archive: ${errorMessage(error)}`);
  }
  const rest = total.bytes % BLOCK_BYTES;
  if (rest !== 0 && rest !== lastSize % BLOCK_BYTES)
    throw new FileError(400, "invalid archive: it is truncated, or not a tar archive");
}

function toEntry(entry: TarItem): ArchiveEntry {
  const { path, type, linkpath = "", mode = 0o644, uid = 0, gid = 0, mtime = new Date() } = entry;
  if (type === "SparseFile")
    throw new Error(`"${path}" is a sparse file (tar --sparse), which is not supported`);
  const kind = KINDS[type];
  if (kind === undefined) throw new Error(`"${path}" has the unsupported type ${type}`);
  if (![uid, gid].every((id) => Number.isInteger(id) && id >= 0 && id <= ID_MAX) || Number.isNaN(+mtime))
    throw new Error(`"${path}" has an invalid owner or time`);
  if (!isValidPath(linkpath)) throw new Error(`"${path}" has an invalid link target`);
  const name = normalize(path);
  if (name === "." && kind !== "directory") throw new Error(`"${path}" must be a directory`);
  const target = kind === "hardlink" ? normalize(linkpath) : linkpath;
  const diskBytes = Math.max(1, Math.ceil(entry.size / ENTRY_BYTES)) * ENTRY_BYTES;
  return { kind, name, target, mode, uid, gid, mtime, diskBytes, content: () => entry.content };
}

/** An absolute name is relative to the destination too. */
function normalize(path: string): string {
  const name = posix.normalize(`./${path}`).replace(/\/$/, "");
  const parts = name.split("/");
  if (parts[0] === "..") throw new Error(`"${path}" is outside of the destination directory`);
  if (!isValidPath(name) || parts.some((part) => Buffer.byteLength(part) > NAME_BYTES))
    throw new Error(`the name "${path.slice(0, NAME_BYTES)}" is too long or not valid UTF-8`);
  return name;
}

/** The parser replaces invalid UTF-8 with U+FFFD. */
function isValidPath(path: string): boolean {
  return Buffer.byteLength(path) <= PATH_BYTES && !path.includes("\0") && !path.includes("\uFFFD");
}
