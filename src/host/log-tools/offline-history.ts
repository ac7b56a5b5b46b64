// Queries the history of a log source without a running master. The parsed history is cached in the user's cache
// directory, which speeds up later queries on a long log.
import { join } from "node:path";
import { type DebugLog, type DebugSegment, decodeLogEntry, type IndexedEntry } from "../../debugger/index.ts";
import {
  decodeSegmentAnchor,
  HistoryReader,
  type HistoryRequest,
  type HistoryResponse,
  handleHistoryRequest,
  type LoggedEntry,
} from "../../history/index.ts";
import { DirInUse } from "../lock/dir-in-use.ts";
import { lockDir } from "../lock/dir-lock.ts";
import type { LogSpan } from "../log-position/resolve.ts";
import { openCacheDir, openTempDir, type WorkDir } from "../log-source/cache.ts";
import { spanOf } from "../log-source/locate.ts";
import { type LogSource, openLogSource } from "../log-source/open.ts";
import { createNodeDisk } from "../node/disk.ts";
import { historyQueryHelpers } from "../read-replica/query-helpers.ts";
import { openHistoryCache } from "./cache-room.ts";
import { readIntoCache } from "./history-cache.ts";
import { describeDamage, HISTORY_DIR } from "./log-dir.ts";
import { LogIndexer } from "./log-indexer.ts";

export interface OfflineHistory extends LogSource {
  readonly log: DebugLog;
  readonly span: LogSpan;
  /** The corruption that has shortened the span. */
  readonly damage: readonly string[];
  /**
   * Returns the index of the last entry at or before the wall time (ms since the epoch), or `past.first` if there is
   * none.
   */
  indexAt(ms: number): Promise<number>;
  /** Runs a query, like a master's `/tepui/v1/history`. */
  query(query: HistoryRequest): Promise<HistoryResponse>;
}

export interface OfflineHistoryOptions {
  /** Yields to the event loop. Rejects if the operation was canceled. */
  readonly pause: () => Promise<void>;
  /** Called periodically with the index that has been read, and with null when a query has finished reading. */
  readonly onProgress: (index: number | null) => void;
}

/** @throws as `openLogSource` */
export async function openOfflineHistory(
  path: string,
  options: OfflineHistoryOptions,
): Promise<OfflineHistory> {
  const source = await openLogSource(path);
  let indexDir: WorkDir | undefined;
  const close = async (): Promise<void> => {
    await indexDir?.release();
    await source.close();
  };
  try {
    indexDir = await lockIndexDir(path);
    return { ...(await readHistory(source, indexDir.dir, options)), close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function readHistory(
  source: LogSource,
  indexDir: string,
  { pause, onProgress }: OfflineHistoryOptions,
): Promise<OfflineHistory> {
  const directory = join(indexDir, HISTORY_DIR);
  await createNodeDisk(directory).makeDirectory("");
  const cache = await openHistoryCache(directory);
  const damage = new Set<string>();
  const options = {
    dataDirectory: source.dataDirectory,
    async pause(index: number) {
      onProgress(index);
      await pause();
    },
    onIdle: () => onProgress(null),
  };
  const follower = await readIntoCache(cache, {
    ...options,
    onDamage: (each) => damage.add(describeDamage(each)),
  });
  const historyReader = new HistoryReader(cache, [follower], new LogIndexer(cache, options));
  const log = toDebugLog(historyReader, pause);
  const first = { index: log.first, wall: historyReader.span().first.wallMin };
  return {
    ...source,
    log,
    span: spanOf(source, { first, last: { index: log.last, wall: follower.state.wall } }),
    damage: [...damage],
    indexAt: async (ms) =>
      (await historyReader.readState({ kind: "wall", ms }, ({ index }) => index)) ?? log.first,
    query: (query) => handleHistoryRequest(historyReader, query, historyQueryHelpers),
  };
}

/** Falls back to a temporary directory if another command is using the cached index. */
async function lockIndexDir(path: string): Promise<WorkDir> {
  const { dir, release } = await openCacheDir(path);
  try {
    const lock = await lockDir(dir);
    return { dir, release: () => lock.release().then(release) };
  } catch (error) {
    await release();
    if (error instanceof DirInUse) return await openTempDir();
    throw error;
  }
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
