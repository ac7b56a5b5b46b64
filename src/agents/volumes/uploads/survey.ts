// Finds what tasks have changed in a copy. Owners, modes and times do not count, because entrypoints often change them.
import { closeSync, createReadStream, openSync, readlinkSync, readSync, type Stats } from "node:fs";
import { readdir } from "node:fs/promises";
import { posix } from "node:path";
import {
  type CopyState,
  DIRECTORY,
  isAtOrBelow,
  isAtOrBelowAny,
  lineageOf,
} from "../../../contract/uploads/api.ts";
import { bytesDigest, fileDigest, hasSize, linkDigest } from "../../../contract/uploads/file-digest.ts";
import { UPLOAD_SMALL_FILE_BYTES } from "../../../contract/uploads/limits.ts";
import { pacer } from "../../../contract/uploads/pacer.ts";
import { unless } from "../../expected-errors.ts";
import { isPlaceholderAt } from "../contents/placeholders.ts";
import { type Cursor, lstatAt, pathOfFd } from "./cursor.ts";
import type { Recorded, UploadRecord } from "./record.ts";
import { withRegularFile } from "./regular-file.ts";

/** Content that has none of the expected digests. */
const OTHER = "other";
/** A younger file could be written again without getting another time: within the kernel's tick, or the file system's. */
const SETTLED_MS = { fine: 20, coarse: 2_000 };

export type TaskChanges = Pick<CopyState, "modified" | "added">;

export interface SurveyScope {
  readonly path: string;
  readonly skipped: readonly string[];
  /** The survey ends after this many changes. */
  readonly limit?: number;
  /** Asks for CopyState's `listed`. */
  readonly isListed?: boolean;
}

/** Notes the times of the files that it had to read in the record, so that the next survey need not. */
export async function survey(
  volume: Cursor,
  { paths }: UploadRecord,
  scope: SurveyScope,
): Promise<TaskChanges> {
  const { path: root, limit = Number.POSITIVE_INFINITY } = scope;
  const skipped = new Set(scope.skipped);
  const [modified, added]: [string[], string[]] = [[], []];
  const isComplete = () => modified.length + added.length < limit;
  // An upload creates the parents of its path without recording them.
  const tops = [...paths.keys()].filter((path) => !paths.has(posix.dirname(path)));
  const implied = new Set([root, ...tops, ...skipped].flatMap(lineageOf));
  const seen = new Set<string>();
  const pause = pacer();
  const startMs = Date.now();
  const pending = [root];
  for (let path = pending.pop(); path !== undefined && isComplete(); path = pending.pop()) {
    await pause();
    if (skipped.has(path)) continue;
    const stats = lstatAt(volume.entry(path));
    if (isLossyName(path, stats, seen)) added.push(path);
    if (stats === undefined) continue;
    seen.add(path);
    const recorded = paths.get(path);
    if (stats.isDirectory() && (recorded === undefined ? implied.has(path) : recorded.digest === DIRECTORY))
      for (const name of await namesIn(volume, path)) pending.push(`${path}/${name}`);
    else if (recorded === undefined) {
      if ((await digestAt(volume, path, [])) !== undefined) added.push(path);
    } else if (isUnchanged(recorded, stats)) continue;
    else if ((await digestAt(volume, path, [recorded.digest])) !== recorded.digest) modified.push(path);
    else if (stats.isFile() && isSettled(stats.ctimeMs, startMs))
      paths.set(path, { ...recorded, ctimeMs: stats.ctimeMs });
  }
  for (const path of paths.keys())
    if (isComplete() && !seen.has(path) && isAtOrBelow(path, root) && !isAtOrBelowAny(path, skipped))
      modified.push(path);
  return { modified, added };
}

function isUnchanged({ digest, ctimeMs }: Recorded, stats: Stats): boolean {
  return stats.isFile() && hasSize(digest, stats.size) && stats.ctimeMs === ctimeMs;
}

export function isSettled(ctimeMs: number, nowMs: number): boolean {
  return ctimeMs < nowMs - (ctimeMs % 1_000 === 0 ? SETTLED_MS.coarse : SETTLED_MS.fine);
}

/** A name that is not valid UTF-8 is decoded to one that does not exist, or to that of another entry. */
export function isLossyName(path: string, stats: Stats | undefined, seen: ReadonlySet<string>): boolean {
  return path.includes("\uFFFD") && (stats === undefined || seen.has(path));
}

export async function namesIn(tree: Cursor, path: string): Promise<readonly string[]> {
  const fd = tree.directory(path);
  return fd === undefined ? [] : await readdir(pathOfFd(fd));
}

/**
 * @param expected a file is read only if it has the size of one of these
 * @returns undefined if the path is missing, or an unused mount point
 */
export async function digestAt(
  volume: Cursor,
  path: string,
  expected: readonly string[],
): Promise<string | undefined> {
  const hostPath = volume.entry(path);
  const stats = lstatAt(hostPath);
  if (hostPath === undefined || stats === undefined) return undefined;
  if ((stats.isDirectory() || stats.size === 0) && (await isPlaceholderAt(hostPath))) return undefined;
  if (stats.isDirectory()) return DIRECTORY;
  if (stats.isSymbolicLink())
    return linkDigest(unless(["ENOENT", "EINVAL"], () => readlinkSync(hostPath)) ?? "");
  if (!expected.some((digest) => hasSize(digest, stats.size))) return OTHER;
  const digest = await withRegularFile(hostPath, (file, { size }) =>
    // One byte more shows that the file has grown, and ends the read if it keeps growing.
    size > UPLOAD_SMALL_FILE_BYTES
      ? fileDigest(createReadStream(file, { end: size }))
      : smallDigest(file, size),
  );
  return digest ?? OTHER;
}

function smallDigest(file: string, size: number): string {
  const fd = openSync(file, "r");
  const buffer = Buffer.allocUnsafe(size + 1);
  try {
    return bytesDigest(buffer.subarray(0, readSync(fd, buffer)));
  } finally {
    closeSync(fd);
  }
}
