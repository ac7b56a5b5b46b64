// Indexes the files in a tar archive by offset. The `tar` package decodes the headers. Its streaming parser is not used,
// because it would read every layer of an image and does not report offsets.

import type { FileHandle } from "node:fs/promises";
import { posix } from "node:path";
import type { Header, HeaderData } from "tar";
import { MAX_ARCHIVE_ENTRIES } from "../../limits.ts";

export interface TarEntry {
  /** Bytes from the start of the archive. */
  readonly offset: number;
  /** Bytes. */
  readonly size: number;
}

const BLOCK_BYTES = 512;
const MAX_EXTENDED_HEADER_BYTES = 64 * 1024;
const PAX_RECORDS = /^(\d+ .*\n)?$/s;
const TRUNCATED = "the archive is truncated";

/** Returns the regular files and the symlinks to them by path, without a leading "./". Reads only headers. Rejects if the archive is invalid. */
export async function indexTar(file: FileHandle): Promise<ReadonlyMap<string, TarEntry>> {
  // Loaded on demand, because most agents never open an archive.
  const tar = await import("tar");
  const entries = new Map<string, TarEntry>();
  const { size: archiveBytes } = await file.stat();
  // `docker save` writes a repeated layer as a symlink.
  const links = new Map<string, string>();
  let extended: HeaderData = {};
  for (let position = 0; position + BLOCK_BYTES <= archiveBytes;) {
    const header = decodeHeader(tar.Header, await readExactly(file, position, BLOCK_BYTES), extended);
    if (header.nullBlock) break;
    const entry = { offset: position + BLOCK_BYTES, size: header.size ?? 0 };
    if (entry.offset + entry.size > archiveBytes) throw new Error(TRUNCATED);
    position = entry.offset + Math.ceil(entry.size / BLOCK_BYTES) * BLOCK_BYTES;
    if (header.type === "ExtendedHeader") {
      const records = await readExtendedHeader(file, entry);
      // Pax.parse silently skips records that it cannot parse.
      if (!PAX_RECORDS.test(records)) throw new Error("a PAX header in the archive is malformed");
      const { path, size } = tar.Pax.parse(records, extended);
      extended = { ...(path === undefined ? {} : { path }), ...(size === undefined ? {} : { size }) };
    } else if (header.type === "NextFileHasLongPath") {
      extended = { ...extended, path: (await readExtendedHeader(file, entry)).replace(/\0.*/s, "") };
    } else if (header.type !== "GlobalExtendedHeader") {
      // Header would prepend the ustar prefix to an extended path, which is already complete.
      const path = extended.path ?? header.path ?? "";
      if (header.type === "File") entries.set(path.replace(/^\.\//, ""), entry);
      if (header.type === "SymbolicLink")
        links.set(posix.normalize(path), posix.join(path, "..", header.linkpath ?? ""));
      extended = {};
    }
    if (entries.size + links.size > MAX_ARCHIVE_ENTRIES) {
      throw new Error(`the archive has more than ${MAX_ARCHIVE_ENTRIES} files`);
    }
  }
  return withLinks(entries, links);
}

function withLinks(
  entries: Map<string, TarEntry>,
  links: ReadonlyMap<string, string>,
): Map<string, TarEntry> {
  for (const [path, target] of links) {
    const entry = entries.get(target);
    if (entry !== undefined) entries.set(path, entry);
  }
  return entries;
}

function decodeHeader(TarHeader: typeof Header, block: Buffer, extended: HeaderData): Header {
  let header: Header;
  try {
    header = new TarHeader(block, 0, extended);
  } catch (error) {
    throw new Error(`the file is not a tar archive: ${(error as Error).message}`, { cause: error });
  }
  if (header.nullBlock || header.cksumValid) return header;
  throw new Error("the file is not a tar archive: invalid header checksum");
}

async function readExtendedHeader(file: FileHandle, { offset, size }: TarEntry): Promise<string> {
  if (size > MAX_EXTENDED_HEADER_BYTES) {
    throw new Error(`an extended header in the archive is larger than ${MAX_EXTENDED_HEADER_BYTES} bytes`);
  }
  return (await readExactly(file, offset, size)).toString("utf8");
}

export async function readExactly(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  for (let done = 0; done < length;) {
    const { bytesRead } = await file.read(bytes, done, length - done, offset + done);
    if (bytesRead === 0) throw new Error(TRUNCATED);
    done += bytesRead;
  }
  return bytes;
}
