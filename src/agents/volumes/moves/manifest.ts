// Finds the files that have changed between two passes. rsync goes by size and modification time, which misses a file
// whose time was set back, two files that were swapped, and a write in the clock tick of its own read. An inode's change
// time cannot be set, so the source lists it, and the target makes rsync compare each file for which it differs.
import { lutimes, unlink } from "node:fs/promises";
import { ProgramFailure, streamOutput } from "../../programs/run.ts";
import { LARGE_FILE_BYTES_MIN, MANIFEST_FILES_MAX } from "./limits.ts";

/** A file that has changed this recently may change again without getting a new time. */
const SETTLE_SECONDS = 1.1;
const BLOCK_BYTES = 512;
/** A modification time, in seconds, that no real file has. */
const STALE_TIME = 86_400.123_456;
const END = "end";

export interface LargeFile {
  /** Relative, with one character for each byte, because names need not be valid UTF-8. */
  readonly path: string;
  readonly size: number;
  /** In seconds, with all digits of the fraction. */
  readonly modifiedAt: string;
}

interface FileEntry extends LargeFile {
  /** The inode and its change time; empty if that is too recent. */
  readonly version: string;
  readonly links: number;
  readonly diskBytes: number;
  readonly isSparse: boolean;
}

export interface Manifest {
  /** By path. */
  readonly versions: ReadonlyMap<string, string>;
  readonly diskBytes: number;
  readonly hasHoles: boolean;
  /** Those without holes or other names, which only rsync preserves. */
  readonly largeFiles: readonly LargeFile[];
}

/**
 * Lists the regular files. GNU find never follows a symlink, even one that a task creates meanwhile. A file that it misses
 * for such a change counts as changed.
 * @param startedMs wall-clock time before the file system was synced
 */
export async function* writeManifest(
  dir: string,
  startedMs: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  yield Buffer.from(`${startedMs / 1_000}\0`);
  const format = String.raw`%i %C@ %n %b %s %T@ %P\0`;
  try {
    yield* streamOutput(["find", dir, "-type", "f", "-printf", format], { signal });
  } catch (error) {
    // find fails if a file vanishes.
    if (!(error instanceof ProgramFailure)) throw error;
  }
  yield Buffer.from(`${END}\0`);
}

async function* readEntries(chunks: AsyncIterable<Buffer>): AsyncGenerator<FileEntry> {
  let rest = "";
  let settledAt: number | undefined;
  for await (const chunk of chunks) {
    const lines = (rest + chunk.toString("latin1")).split("\0");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (line === END) return;
      if (settledAt === undefined) settledAt = Number(line) - SETTLE_SECONDS;
      else yield parseEntry(line, settledAt);
    }
  }
  throw new Error("the list of files ended early");
}

function parseEntry(line: string, settledAt: number): FileEntry {
  const [inode, changedAt, links, blocks, size, modifiedAt = "", ...path] = line.split(" ");
  return {
    path: path.join(" "),
    size: Number(size),
    modifiedAt,
    version: Number(changedAt) < settledAt ? `${inode} ${changedAt}` : "",
    links: Number(links),
    diskBytes: (Number(blocks) * BLOCK_BYTES) / Number(links),
    isSparse: (Number(blocks) + 1) * BLOCK_BYTES < Number(size),
  };
}

export async function readManifest(chunks: AsyncIterable<Buffer>): Promise<Manifest> {
  const largeFiles: LargeFile[] = [];
  const manifest = { versions: new Map<string, string>(), diskBytes: 0, hasHoles: false, largeFiles };
  for await (const entry of readEntries(chunks)) {
    const { path, version, diskBytes, isSparse } = entry;
    if (entry.size >= LARGE_FILE_BYTES_MIN && entry.links === 1 && !isSparse) largeFiles.push(entry);
    if (version !== "" && manifest.versions.size < MANIFEST_FILES_MAX) manifest.versions.set(path, version);
    manifest.diskBytes += diskBytes;
    manifest.hasHoles ||= isSparse;
  }
  return manifest;
}

/**
 * Makes rsync compare the other files of the copy by content. It writes in place, so a file with several names is deleted:
 * they may no longer be one file on the source.
 * @returns the disk space that the copy takes
 */
export async function markStale(
  dir: string,
  isCurrent: (path: string) => boolean,
  signal: AbortSignal,
): Promise<number> {
  let bytes = 0;
  const linked: Buffer[] = [];
  for await (const { path, links, diskBytes } of readEntries(writeManifest(dir, 0, signal))) {
    const isKept = isCurrent(path) || links === 1;
    if (isKept) bytes += diskBytes;
    if (isCurrent(path)) continue;
    const file = Buffer.concat([Buffer.from(`${dir}/`), Buffer.from(path, "latin1")]);
    if (isKept) await lutimes(file, STALE_TIME, STALE_TIME);
    else linked.push(file);
  }
  for (const file of linked) await unlink(file);
  return bytes;
}
