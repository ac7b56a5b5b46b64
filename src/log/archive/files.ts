// Names, lists and reads the files in the archive: compacted segments, and the snapshots from which they can be
// replayed.

import { concatBytes } from "../../kernel/lists.ts";
import type { Disk } from "../../kernel/ports.ts";
import type { Compressor } from "../compression.ts";
import { decompressChunks } from "../compression.ts";
import { LogCorruptionError } from "../errors.ts";
import { hex16 } from "../wal/format.ts";

export const ARCHIVE_DIR = "archive";

export interface ArchivedFile {
  readonly kind: "segment" | "snapshot";
  readonly path: string;
  /** A segment's sequence number, or a snapshot's index. */
  readonly order: number;
  /** A segment's first index, or a snapshot's term. */
  readonly detail: number;
  /** When the file was archived, in Unix milliseconds. */
  readonly sinceMs: number;
  /** The compressor's suffix, or "" if the file is not compressed yet. */
  readonly suffix: string;
}

/** `<order>-<detail>-<since>.log` or `.snap`, 16 hex digits each, and the compressor's suffix. */
export function archivedName(file: Omit<ArchivedFile, "path">): string {
  const extension = file.kind === "segment" ? "log" : "snap";
  return `${hex16(file.order)}-${hex16(file.detail)}-${hex16(file.sinceMs)}.${extension}${file.suffix}`;
}

function parseArchivedName(directory: string, name: string): ArchivedFile | undefined {
  const parts = /^([0-9a-f]{16})-([0-9a-f]{16})-([0-9a-f]{16})\.(log|snap)(\.[a-z]+)?$/.exec(name);
  if (parts === null || parts[5] === ".tmp") return undefined;
  const [order = 0, detail = 0, sinceMs = 0] = parts.slice(1, 4).map((text) => Number.parseInt(text, 16));
  const kind = parts[4] === "log" ? "segment" : "snapshot";
  return { kind, path: `${directory}/${name}`, order, detail, sinceMs, suffix: parts[5] ?? "" };
}

/** Lists the files, oldest first. If a file exists in both forms, only the compressed one is listed. */
export async function listArchive(
  disk: Disk,
  logDirectory: string,
): Promise<{ readonly files: ArchivedFile[]; readonly obsolete: string[] }> {
  const directory = `${logDirectory}/${ARCHIVE_DIR}`;
  const newest = new Map<string, ArchivedFile>();
  const obsolete: string[] = [];
  for (const name of await disk.list(directory)) {
    const file = parseArchivedName(directory, name);
    if (file === undefined) {
      if (name.endsWith(".tmp")) obsolete.push(`${directory}/${name}`);
      continue;
    }
    const key = `${file.kind}-${file.order}-${file.detail}`;
    const other = newest.get(key);
    const isBetter = other === undefined || other.suffix === "";
    if (other !== undefined) obsolete.push(isBetter ? other.path : file.path);
    if (isBetter) newest.set(key, file);
  }
  const files = [...newest.values()].sort((a, b) => a.order - b.order || a.detail - b.detail);
  return { files, obsolete };
}

/** Returns the decompressed content, or undefined if the file has been deleted. Rejects with LogCorruptionError. */
export async function readArchived(
  disk: Disk,
  { path, suffix }: ArchivedFile,
  compressors: readonly Compressor[],
): Promise<Uint8Array | undefined> {
  const bytes = await disk.read(path);
  if (bytes === undefined || suffix === "") return bytes;
  const compressor = compressors.find((candidate) => candidate.suffix === suffix);
  if (compressor === undefined)
    throw new LogCorruptionError(
      path,
      0,
      `this program cannot read ${suffix} files`,
      "Use a newer version of Node.js",
    );
  const readAt = async (offset: number, length: number): Promise<Uint8Array> =>
    bytes.subarray(offset, offset + length);
  const chunks: Uint8Array[] = [];
  for await (const chunk of decompressChunks(path, readAt, compressor)) chunks.push(chunk);
  return concatBytes(chunks);
}
