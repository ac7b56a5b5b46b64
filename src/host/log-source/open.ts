// Opens whatever holds a log: a master's data directory, an export, a backup or a support bundle. Every tool that
// reads a log starts here. The source is never changed or locked.
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { ifMissing } from "../../kernel/errors.ts";
import { HARD_STATE_FILE_NAME, LogCorruptionError } from "../../log/index.ts";
import { isLockedOnThisHost } from "../lock/dir-lock.ts";
import { unpackExport } from "../log-tools/export-import.ts";
import { BUNDLE_FILE, LOG_DIR } from "../log-tools/log-dir.ts";
import { openCacheDir, openTempDir } from "./cache.ts";

export interface LogSource {
  /** As the user gave it. */
  readonly path: string;
  readonly kind: "directory" | "file";
  /** For the readers in log-dir.ts. For a file, it is a private copy. */
  readonly dataDirectory: string;
  /** Whether a master is writing the log. */
  readonly isRunning: boolean;
  /** Whether it is a support bundle. */
  readonly isRedacted: boolean;
  close(): Promise<void>;
}

interface OpenOptions {
  /** Whether the unpacked copy of a file stays in the user's cache for the next command. Default: true. */
  readonly isCached?: boolean;
}

const SOURCES = "a master's data directory, an export, a backup or a support bundle";
const SEGMENT_OR_SNAPSHOT = /^[0-9a-f]{16}-/;

/** @throws LogCorruptionError for a file that is not an intact export; Error if there is no log at the path */
export async function openLogSource(path: string, options: OpenOptions = {}): Promise<LogSource> {
  const directory = await findDataDirectory(path);
  const opened =
    directory === null
      ? await openFile(path, options)
      : { dataDirectory: directory, close: async () => undefined };
  return {
    ...opened,
    path,
    kind: directory === null ? "file" : "directory",
    isRunning: directory !== null && (await isLockedOnThisHost(directory)),
    isRedacted: existsSync(join(opened.dataDirectory, LOG_DIR, BUNDLE_FILE)),
  };
}

export async function withLogSource<Value>(
  path: string,
  use: (source: LogSource) => Promise<Value>,
  options: OpenOptions = {},
): Promise<Value> {
  const source = await openLogSource(path, options);
  try {
    return await use(source);
  } finally {
    await source.close();
  }
}

/**
 * @param path a data directory, or its log directory
 * @returns null if the path is a file
 */
export async function findDataDirectory(path: string): Promise<string | null> {
  const found = await stat(path).catch(ifMissing);
  if (found === undefined) throw new Error(`no such file or directory: ${path}`);
  if (found.isFile()) return null;
  if (!found.isDirectory()) throw new Error(`${path} is a pipe or a device; save the log to a file first`);
  if (await holdsLog(join(path, LOG_DIR))) return path;
  if (basename(resolve(path)) === LOG_DIR && (await holdsLog(path))) return dirname(resolve(path));
  throw new Error(`the directory ${path} contains no log; specify ${SOURCES}`);
}

async function holdsLog(directory: string): Promise<boolean> {
  const names = (await readdir(directory).catch(ifMissing)) ?? [];
  return names.some((name) => name === HARD_STATE_FILE_NAME || SEGMENT_OR_SNAPSHOT.test(name));
}

async function openFile(
  file: string,
  { isCached = true }: OpenOptions,
): Promise<Pick<LogSource, "dataDirectory" | "close">> {
  const { dir, release } = await (isCached ? openCacheDir(file) : openTempDir());
  const dataDirectory = join(dir, "data");
  try {
    if (!existsSync(join(dataDirectory, LOG_DIR))) await unpack(file, dataDirectory);
    return { dataDirectory, close: release };
  } catch (error) {
    await release();
    if (!(error instanceof LogCorruptionError)) throw error;
    // The default advice is about a master's own log.
    const advice = `Check that the file was copied completely. The source must be ${SOURCES}`;
    throw new LogCorruptionError(error.file, error.offset, error.why, advice);
  }
}

/** The log directory appears complete or not at all, so several commands can open one file at the same time. */
async function unpack(file: string, dataDirectory: string): Promise<void> {
  await mkdir(dataDirectory, { recursive: true });
  const partial = await mkdtemp(join(dataDirectory, "partial-"));
  try {
    await unpackExport(file, partial);
    await rename(partial, join(dataDirectory, LOG_DIR));
  } catch (error) {
    await rm(partial, { recursive: true, force: true });
    if (!existsSync(join(dataDirectory, LOG_DIR))) throw error;
  }
}
