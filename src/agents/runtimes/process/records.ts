// The process runtime's on-disk state, one directory per container: `launch.json` (written before anything runs),
// `run.sh` (a shell shim), and `started` and `exit` (written by the shim). The agent reads it during recovery. `exit` is
// preallocated, so that the exit code can be recorded on a full disk.
import { existsSync, mkdirSync, readdirSync, readFileSync, unlinkSync, writeFileSync } from "node:fs";
import { mkdir, readdir, rm, rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerId } from "../../../kernel/ids.ts";
import { asId } from "../../../kernel/ids.ts";
import { unless } from "../../expected-errors.ts";
import { type ProcessIdentity, parseStat, readStat } from "../proc.ts";

export interface LaunchRecord {
  readonly version: 1;
  /** The host's boot ID at launch. If it has changed, none of the task's processes can still be running. */
  readonly bootId: string;
  readonly cgroups: readonly string[];
  /** The cgroups of the command's own processes, if they are below `cgroups` because of a delegation. */
  readonly leaves?: readonly string[];
  /** The process runs inside another container, whose removal kills everything in its cgroups. */
  readonly inside?: true;
}

export interface StartedRecord {
  /** The leader of the task's session, which execs the command. */
  readonly command: ProcessIdentity;
  readonly shim: ProcessIdentity;
}

export interface RecordStore {
  dirOf(id: ContainerId): string;
  /** Creates the container's directory. Returns false if it already exists. */
  create(id: ContainerId, record: LaunchRecord, script?: string): Promise<boolean>;
  readLaunch(id: ContainerId): Promise<LaunchRecord | undefined>;
  readStarted(id: ContainerId): Promise<StartedRecord | undefined>;
  /** The exit code written by the shim, 0 to 255. */
  readExit(id: ContainerId): Promise<number | undefined>;
  remove(id: ContainerId): Promise<void>;
  list(): Promise<readonly ContainerId[]>;
}

/** A placeholder with the length of the three-digit code that overwrites it. */
const NO_EXIT_YET = "---\n";
/** The directory for exec commands, next to the containers' directories. */
export const EXEC_DIR = "inside";
const REMOVE_RETRIES = 5;
const REMOVE_RETRY_MS = 20;

/** @param directory absolute path; created if missing */
export async function openRecordStore(directory: string): Promise<RecordStore> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const pathOf = (id: ContainerId, name: string) => join(directory, id, name);
  return {
    dirOf: (id) => join(directory, id),
    create: (id, record, script) => createDir(join(directory, id), record, script),
    readLaunch: async (id) => parseLaunch(readText(pathOf(id, "launch.json"))),
    readStarted: async (id) => await withShim(parseStarted(readText(pathOf(id, "started")))),
    readExit: async (id) => parseExit(readText(pathOf(id, "exit"))),
    remove: (id) => removeDir(join(directory, id)),
    list: async () =>
      (await readdir(directory)).filter((name) => name !== EXEC_DIR).map((name) => asId<ContainerId>(name)),
  };
}

/** Synchronous: the files are small and not fsynced, and writing them in the thread pool costs 10 times as much. */
async function createDir(dir: string, record: LaunchRecord, script?: string): Promise<boolean> {
  try {
    mkdirSync(dir, { mode: 0o700 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
  const contents = { exit: NO_EXIT_YET, "run.sh": script, "launch.json": JSON.stringify(record) };
  for (const [name, text] of Object.entries(contents)) {
    if (text !== undefined) writeFileSync(join(dir, name), text, { mode: 0o600 });
  }
  return true;
}

async function removeDir(dir: string): Promise<void> {
  if (!existsSync(dir) || (await tryRemoveFlatDir(dir))) return;
  await rm(dir, {
    recursive: true,
    force: true,
    maxRetries: REMOVE_RETRIES,
    retryDelay: REMOVE_RETRY_MS,
  });
}

/** Fast path: a recursive removal makes several trips to the thread pool for each file. */
async function tryRemoveFlatDir(dir: string): Promise<boolean> {
  try {
    for (const name of readdirSync(dir)) unlinkSync(join(dir, name));
    // Freeing the directory's block waits for the disk on a file system that is mounted with `discard`.
    await rmdir(dir);
    return true;
  } catch {
    return false;
  }
}

/** A missing closing brace means a partial write, in which case nothing was started. */
function parseLaunch(text: string | undefined): LaunchRecord | undefined {
  if (text === undefined || !text.endsWith("}")) return undefined;
  const record = JSON.parse(text) as LaunchRecord;
  return record.version === 1 ? record : undefined;
}

/** Parses two /proc/<pid>/stat lines, the command's and the shim's. Without a final newline, the file is incomplete. */
export function parseStarted(text: string | undefined): StartedRecord | undefined {
  if (text === undefined || !text.endsWith("\n")) return undefined;
  const [first = "", second = ""] = text.split("\n");
  const [command, shim] = [parseStat(first), parseStat(second)];
  return command === undefined || shim === undefined
    ? undefined
    : {
        command: { pid: command.pid, startTicks: command.startTicks },
        shim: { pid: shim.pid, startTicks: shim.startTicks },
      };
}

/**
 * The recorded start time of the shim is an upper bound. A process with the shim's PID that started by then is the
 * shim.
 */
async function withShim(recorded: StartedRecord | undefined): Promise<StartedRecord | undefined> {
  if (recorded === undefined) return undefined;
  const { pid, startTicks } = recorded.shim;
  const found = await readStat(pid);
  const isShim = found !== undefined && Number(found.startTicks) <= Number(startTicks);
  return isShim ? { ...recorded, shim: { pid, startTicks: found.startTicks } } : recorded;
}

export function parseExit(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,3}\n$/.test(text) ? Number.parseInt(text, 10) : undefined;
}

/** Synchronous: the files are small and recently written, and an asynchronous read costs 10 times as much. */
function readText(path: string): string | undefined {
  return unless(["ENOENT"], () => readFileSync(path, "utf8"));
}
