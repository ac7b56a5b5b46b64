// Queries the history of a log without a running master: a data directory, or a file from `tepui log export` or the
// debugger. The parsed history is cached in the user's cache directory, which speeds up later queries on a long log.
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readdir, realpath, rm, stat, utimes } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { type DebugLog, type DebugSegment, decodeLogEntry, type IndexedEntry } from "../../debugger/index.ts";
import {
  decodeSegmentAnchor,
  HistoryReader,
  type HistoryRequest,
  type HistoryResponse,
  handleHistoryRequest,
  type LoggedEntry,
  SegmentCache,
} from "../../history/index.ts";
import { DirInUse } from "../lock/dir-in-use.ts";
import { lockDir } from "../lock/dir-lock.ts";
import { compressors } from "../node/compression.ts";
import { createNodeDisk } from "../node/disk.ts";
import { historyQueryHelpers } from "../read-replica/query-helpers.ts";
import { importLog } from "./export-import.ts";
import { readIntoCache } from "./history-cache.ts";
import { HISTORY_DIR, LOG_DIR } from "./log-dir.ts";

export interface OfflineHistory {
  readonly log: DebugLog;
  /** The directory of the log itself, for data that the history lacks. */
  readonly dataDirectory: string;
  /**
   * Returns the index of the last entry at or before the wall time (ms since the epoch), or `past.first` if there is
   * none.
   */
  indexAt(ms: number): Promise<number>;
  /** Runs a query, like a master's `/tepui/v1/history`. */
  query(query: HistoryRequest): Promise<HistoryResponse>;
  close(): Promise<void>;
}

export interface OfflineHistoryOptions {
  /** Yields to the event loop. Rejects if the operation was canceled. */
  readonly pause: () => Promise<void>;
  /** Called periodically with the index that has been read. */
  readonly onProgress: (index: number) => void;
}

const DAY_MS = 86_400_000;
/** A cache that has been unused for this long is deleted. */
const CACHE_TTL_MS = 7 * DAY_MS;

/** @throws Error if the source is neither a master's data directory nor an exported log; LogCorruptionError if it is corrupt */
export async function openOfflineHistory(
  source: string,
  options: OfflineHistoryOptions,
): Promise<OfflineHistory> {
  const found = await stat(source).catch(() => null);
  if (found === null) throw new Error(`no such file or directory: ${source}`);
  const realPath = await realpath(source);
  const version = found.isFile() ? [found.size, found.mtimeMs] : [];
  const cacheDir = await openCacheDir(JSON.stringify([realPath, ...version]));
  try {
    const dataDirectory = found.isFile() ? await importOnce(realPath, join(cacheDir.dir, "data")) : realPath;
    const disk = createNodeDisk(join(cacheDir.dir, HISTORY_DIR));
    await disk.makeDirectory("");
    const cache = await SegmentCache.open(disk, compressors());
    const follower = await readIntoCache(cache, {
      dataDirectory,
      async pause(index) {
        options.onProgress(index);
        await options.pause();
      },
    });
    const historyReader = new HistoryReader(cache, [follower]);
    const log = toDebugLog(historyReader, options.pause);
    return {
      log,
      dataDirectory,
      indexAt: async (ms) =>
        (await historyReader.readState({ kind: "wall", ms }, ({ index }) => index)) ?? log.first,
      query: (query) => handleHistoryRequest(historyReader, query, historyQueryHelpers),
      close: cacheDir.release,
    };
  } catch (error) {
    await cacheDir.release();
    throw error;
  }
}

interface CacheDir {
  readonly dir: string;
  release(): Promise<void>;
}

/** Locks the cache directory. Falls back to a temporary directory if it is in use or not writable. */
async function openCacheDir(name: string): Promise<CacheDir> {
  const cacheRoot = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "tepui", "debug");
  const dir = join(cacheRoot, createHash("sha256").update(name).digest("hex").slice(0, 32));
  try {
    await mkdir(cacheRoot, { recursive: true, mode: 0o700 });
    await removeExpired(cacheRoot);
    const lock = await lockDir(dir);
    await utimes(dir, new Date(), new Date());
    return { dir, release: () => lock.release() };
  } catch (error) {
    if (!(error instanceof DirInUse) && !isUnwritable(error)) throw error;
    const tempDir = await mkdtemp(join(tmpdir(), "tepui-debug-"));
    return { dir: tempDir, release: () => rm(tempDir, { recursive: true, force: true }) };
  }
}

/** Whether the error means that the directory is not writable. */
function isUnwritable(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : "";
  return ["EACCES", "EPERM", "EROFS", "ENOTDIR"].includes(String(code));
}

async function removeExpired(cacheRoot: string): Promise<void> {
  for (const name of await readdir(cacheRoot)) {
    const dir = join(cacheRoot, name);
    const used = await stat(dir).catch(() => null);
    if (used !== null && Date.now() - used.mtimeMs > CACHE_TTL_MS)
      await rm(dir, { recursive: true, force: true });
  }
}

async function importOnce(file: string, dataDirectory: string): Promise<string> {
  const existing = await stat(join(dataDirectory, LOG_DIR)).catch(() => null);
  if (existing !== null) return dataDirectory;
  // An interrupted import may have left partial files.
  await rm(dataDirectory, { recursive: true, force: true });
  // An export of a running master is fine, because this copy never votes.
  await importLog(file, dataDirectory, undefined, async () => undefined);
  return dataDirectory;
}

function toDebugLog(historyReader: HistoryReader, pause: () => Promise<void>): DebugLog {
  const first = historyReader.span().first.first - 1;
  const last = historyReader.now().index;
  const segmentAt = async (index: number): Promise<DebugSegment> => {
    const found = await historyReader.segmentAt(index);
    if (found === null) throw new Error(`entry ${index} is no longer retained`);
    const { segment } = found;
    return {
      first: found.first,
      last: found.last,
      start: () => decodeSegmentAnchor(segment),
      entries: () => contentsOf(segment.entries),
    };
  };
  return {
    first,
    last,
    matchTaskName: historyQueryHelpers.matchTaskName,
    segmentAt,
    pause,
    async readState(index, read) {
      if (index <= first && first < last) return read((await segmentAt(first + 1)).start());
      const found = await historyReader.readState({ kind: "index", index }, ({ state }) => ({
        value: read(state),
      }));
      if (found === null) throw new Error(`the state after entry ${index} is no longer retained`);
      return found.value;
    },
  };
}

function* contentsOf(entries: readonly LoggedEntry[]): Generator<IndexedEntry> {
  for (const entry of entries) {
    const content = decodeLogEntry(entry);
    if (content !== null) yield { index: entry.index, content };
  }
}
