// Queries the history of a log without a running master: a data directory, or a file from `tepui log export` or the
// debugger. The parsed history is cached in the user's cache directory, which speeds up later queries on a long log.
import { createHash } from "node:crypto";
import { mkdir, mkdtemp, readdir, realpath, rm, stat, utimes } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { contentOf, type Part, type Past, type PastEntry } from "../debugger/index.ts";
import {
  type Answer,
  anchorOf,
  answer,
  Historian,
  type LoggedEntry,
  type Question,
  Shelf,
} from "../history/index.ts";
import { compressors } from "./compression.ts";
import { FolderInUse } from "./folder-in-use.ts";
import { lockFolder } from "./folder-lock.ts";
import { historyWords } from "./history-words.ts";
import { importLog } from "./log-file.ts";
import { LOG_FOLDER } from "./log-folder.ts";
import { createNodeDisk } from "./node-disk.ts";
import { readOnto } from "./shelved-log.ts";

export interface RecordedHistory {
  readonly past: Past;
  /** The directory of the log itself, for data that the history lacks. */
  readonly dataDirectory: string;
  /**
   * Returns the index of the last entry at or before the wall time (ms since the epoch), or `past.first` if there is
   * none.
   */
  indexAt(ms: number): Promise<number>;
  /** Runs a query, like a master's `/tepui/v1/history`. */
  ask(question: Question): Promise<Answer>;
  close(): Promise<void>;
}

export interface RecordedOptions {
  /** Yields to the event loop. Rejects if the operation was canceled. */
  readonly pause: () => Promise<void>;
  /** Called periodically with the index that has been read. */
  readonly onProgress: (index: number) => void;
}

const DAY_MS = 86_400_000;
/** A cache that has been unused for this long is deleted. */
const KEPT_MS = 7 * DAY_MS;

/** @throws Error if the source is neither a master's data directory nor an exported log; LogDamage if it is corrupt */
export async function openRecorded(source: string, options: RecordedOptions): Promise<RecordedHistory> {
  const found = await stat(source).catch(() => null);
  if (found === null) throw new Error(`no such file or directory: ${source}`);
  const place = await realpath(source);
  const version = found.isFile() ? [found.size, found.mtimeMs] : [];
  const room = await roomFor(JSON.stringify([place, ...version]));
  try {
    const dataDirectory = found.isFile() ? await unpacked(place, join(room.folder, "data")) : place;
    const disk = createNodeDisk(join(room.folder, "history"));
    await disk.makeDirectory("");
    const shelf = await Shelf.open(disk, compressors());
    const follower = await readOnto(shelf, {
      dataDirectory,
      async rest(index) {
        options.onProgress(index);
        await options.pause();
      },
    });
    const historian = new Historian(shelf, [follower]);
    const past = pastOf(historian, options.pause);
    return {
      past,
      dataDirectory,
      indexAt: async (ms) => (await historian.look({ kind: "wall", ms }, ({ index }) => index)) ?? past.first,
      ask: (question) => answer(historian, question, historyWords),
      close: room.leave,
    };
  } catch (error) {
    await room.leave();
    throw error;
  }
}

interface Room {
  readonly folder: string;
  leave(): Promise<void>;
}

/** Locks the cache directory. Falls back to a temporary directory if it is in use or not writable. */
async function roomFor(name: string): Promise<Room> {
  const all = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "tepui", "debug");
  const folder = join(all, createHash("sha256").update(name).digest("hex").slice(0, 32));
  try {
    await mkdir(all, { recursive: true, mode: 0o700 });
    await removeOld(all);
    const lock = await lockFolder(folder);
    await utimes(folder, new Date(), new Date());
    return { folder, leave: () => lock.release() };
  } catch (error) {
    if (!(error instanceof FolderInUse) && !isRefused(error)) throw error;
    const own = await mkdtemp(join(tmpdir(), "tepui-debug-"));
    return { folder: own, leave: () => rm(own, { recursive: true, force: true }) };
  }
}

/** Whether the error means that the directory is not writable. */
function isRefused(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : "";
  return ["EACCES", "EPERM", "EROFS", "ENOTDIR"].includes(String(code));
}

async function removeOld(all: string): Promise<void> {
  for (const name of await readdir(all)) {
    const folder = join(all, name);
    const used = await stat(folder).catch(() => null);
    if (used !== null && Date.now() - used.mtimeMs > KEPT_MS)
      await rm(folder, { recursive: true, force: true });
  }
}

async function unpacked(file: string, dataDirectory: string): Promise<string> {
  const isThere = await stat(join(dataDirectory, LOG_FOLDER)).catch(() => null);
  if (isThere !== null) return dataDirectory;
  // An interrupted import may have left partial files.
  await rm(dataDirectory, { recursive: true, force: true });
  // An export of a running master is fine, because this copy never votes.
  await importLog(file, dataDirectory, undefined, async () => undefined);
  return dataDirectory;
}

function pastOf(historian: Historian, pause: () => Promise<void>): Past {
  const first = historian.span().first.first - 1;
  const last = historian.now().index;
  const part = async (index: number): Promise<Part> => {
    const found = await historian.stretchWith(index);
    if (found === null) throw new Error(`entry ${index} is no longer retained`);
    const { stretch } = found;
    return {
      first: found.first,
      last: found.last,
      start: () => anchorOf(stretch),
      entries: () => contentsOf(stretch.entries),
    };
  };
  return {
    first,
    last,
    namesTask: historyWords.namesTask,
    part,
    pause,
    async look(index, read) {
      if (index <= first && first < last) return read((await part(first + 1)).start());
      const found = await historian.look({ kind: "index", index }, ({ state }) => ({ value: read(state) }));
      if (found === null) throw new Error(`the state after entry ${index} is no longer retained`);
      return found.value;
    },
  };
}

function* contentsOf(entries: readonly LoggedEntry[]): Generator<PastEntry> {
  for (const entry of entries) {
    const content = contentOf(entry);
    if (content !== null) yield { index: entry.index, content };
  }
}
