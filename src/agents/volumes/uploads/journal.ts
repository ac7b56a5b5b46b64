// Moves a staged upload into place. The upload counts once its journal is on the disk, and every step can be repeated, so
// the next request or launch completes what a crash has interrupted. Without a journal, the staged files are dropped.
import { randomUUID } from "node:crypto";
import {
  createReadStream,
  fchmodSync,
  fchownSync,
  fsync,
  lchownSync,
  lutimesSync,
  mkdirSync,
  renameSync,
  rmdirSync,
  type Stats,
  unlinkSync,
} from "node:fs";
import { open, readFile, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { isUploadPath, lineageOf, UPLOAD_ROOT, type UploadManifest } from "../../../contract/uploads/api.ts";
import { utimeOf } from "../../../contract/uploads/file-time.ts";
import { UPLOAD_RECORD_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import { pacer } from "../../../contract/uploads/pacer.ts";
import { orElse, unless } from "../../expected-errors.ts";
import { concurrentChange } from "../../files/file-tree.ts";
import { BULK, run } from "../../programs/run.ts";
import { PERMISSION_BITS } from "../contents/handles.ts";
import { emptyDir } from "../empty-dir.ts";
import { Cursor, lstatAt } from "./cursor.ts";
import { RECORD_FILE } from "./record.ts";
import { withRegularFile } from "./regular-file.ts";
import { namesIn } from "./survey.ts";

/** In the volume's root. It has the new record, and the new entries under their own paths. */
export const STAGED = ".tepui-upload";
/** The journal's name before and after its paths have been discarded. Afterwards, they may have new content. */
const DISCARDING = `${STAGED}/discarding`;
const INSTALLING = `${STAGED}/installing`;
/** For more entries, one sync of the file system is faster than one of each. */
const SYNCED_ENTRIES_MAX = 100;

export interface Journal {
  /** With everything below them. */
  readonly discarded: readonly string[];
  /** A directory stays if tasks have added to it. */
  readonly removed: readonly string[];
  /** The existing directories that take the mode, or also the owner, of the staged ones. */
  readonly modes: readonly string[];
  readonly owners: readonly string[];
  readonly times: NonNullable<UploadManifest["times"]>;
}

export function createStaging(volume: Cursor): void {
  mkdirSync(hostPathOf(volume, STAGED), 0o700);
}

export async function removeStaging(volume: Cursor): Promise<void> {
  const hostPath = hostPathOf(volume, STAGED);
  if (lstatAt(hostPath)?.isDirectory() !== true) return void unless(["ENOENT"], () => unlinkSync(hostPath));
  await emptyDir(hostPath);
  rmdirSync(hostPath);
}

/** The last step that needs disk space, so a full disk refuses the upload as a whole. */
export async function prepareJournal(volume: Cursor, record: string, journal: Journal): Promise<void> {
  const options = { flag: "wx", mode: 0o600, flush: true };
  await writeFile(hostPathOf(volume, `${STAGED}/${RECORD_FILE}`), record, options);
  await writeFile(hostPathOf(volume, `${DISCARDING}.new`), JSON.stringify(journal), options);
}

export async function syncStaged(volume: Cursor, staged: readonly string[]): Promise<void> {
  if (staged.length > SYNCED_ENTRIES_MAX)
    return void (await run(["sync", "-f", `/proc/${process.pid}/fd/${volume.directory("")}`], BULK));
  for (const path of new Set(staged.flatMap(lineageOf))) await sync(volume, `${STAGED}/${path}`);
}

export async function commitJournal(volume: Cursor): Promise<void> {
  await renameJournal(volume, `${DISCARDING}.new`, DISCARDING);
  await sync(volume, "");
}

export function hasJournal(volume: Cursor): boolean {
  return [DISCARDING, INSTALLING].some((path) => lstatAt(volume.entry(path)) !== undefined);
}

/**
 * Does nothing without a journal. The caller holds the lock of launches, whose key is the directory.
 * @param mounted the paths that running tasks mount. They keep their inodes, or those tasks would not see the changes.
 */
export function finishUpload(directory: string, mounted: readonly string[] = []): Promise<void> {
  return Cursor.with(directory, async (volume) => {
    if (!hasJournal(volume)) return;
    await Cursor.with(directory, async (staging) => {
      const move = { volume, staging, mounted: new Set(mounted), pause: pacer() };
      const { discarded } = await readJournal(staging, DISCARDING);
      for (const path of discarded) discard(move, path);
      await renameJournal(staging, DISCARDING, INSTALLING);
      await install(move, await readJournal(staging, INSTALLING));
      moveEntry(move, RECORD_FILE);
      await sync(volume, "");
      unlinkSync(hostPathOf(staging, INSTALLING));
    });
  });
}

interface Move {
  readonly volume: Cursor;
  /** A second cursor on the volume. */
  readonly staging: Cursor;
  readonly mounted: ReadonlySet<string>;
  readonly pause: ReturnType<typeof pacer>;
}

async function install(move: Move, journal: Journal): Promise<void> {
  const { volume, staging, mounted, pause } = move;
  for (const path of journal.removed.toSorted().reverse()) {
    await pause();
    const hostPath = volume.entry(path);
    if (hostPath === undefined) continue;
    if (lstatAt(hostPath)?.isDirectory() !== true) unless(["ENOENT"], () => unlinkSync(hostPath));
    else if (!mounted.has(path)) unless(["ENOENT", "ENOTEMPTY", "EBUSY"], () => rmdirSync(hostPath));
  }
  const modes = new Set(journal.modes);
  const owners = new Set(journal.owners);
  const pending = [UPLOAD_ROOT];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    await pause();
    const staged = lstatAt(staging.entry(`${STAGED}/${path}`));
    if (staged === undefined) continue;
    const fd = staged.isDirectory() ? volume.directory(path) : undefined;
    if (fd === undefined) {
      await replace(move, path, staged);
      continue;
    }
    if (owners.has(path)) fchownSync(fd, staged.uid, staged.gid);
    if (modes.has(path)) fchmodSync(fd, staged.mode & PERMISSION_BITS);
    for (const name of await namesIn(staging, `${STAGED}/${path}`)) pending.push(`${path}/${name}`);
  }
  for (const [path, mtimeMs] of journal.times) {
    await pause();
    const hostPath = volume.entry(path);
    const time = utimeOf(mtimeMs);
    if (hostPath !== undefined) unless(["ENOENT"], () => lutimesSync(hostPath, time, time));
  }
}

async function replace(move: Move, path: string, staged: Stats): Promise<void> {
  const existing = lstatAt(move.volume.entry(path));
  if (existing?.isFile() && staged.isFile()) {
    if (move.mounted.has(path) && (await overwrite(move, path))) return;
    // As after an edit in place, the file keeps the owner that an entrypoint has given it.
    lchownSync(hostPathOf(move.staging, `${STAGED}/${path}`), existing.uid, existing.gid);
  } else if (existing !== undefined && existing.isDirectory() !== staged.isDirectory()) discard(move, path);
  moveEntry(move, path);
}

/** Truncates last, so that a reader never finds the file empty. @returns false for a program that is running */
async function overwrite({ volume, staging }: Move, path: string): Promise<boolean> {
  const copy = (from: string, { size, mode, mtimeMs }: Stats) =>
    withRegularFile(volume.entry(path), async (to) => {
      const file = await open(to, "r+");
      try {
        for await (const chunk of createReadStream(from, { end: size })) await file.appendFile(chunk);
        await file.truncate(size);
        await file.chmod(mode & 0o777);
        await file.utimes(utimeOf(mtimeMs), utimeOf(mtimeMs));
        await file.sync();
        return true;
      } finally {
        await file.close();
      }
    });
  const isDone = await withRegularFile(staging.entry(`${STAGED}/${path}`), copy).catch(
    orElse(false, "ETXTBSY"),
  );
  return isDone === true;
}

function moveEntry({ volume, staging }: Move, path: string): void {
  const from = staging.entry(`${STAGED}/${path}`);
  const to = volume.entry(path);
  // A task may have removed the directory meanwhile.
  if (from !== undefined && to !== undefined) unless(["ENOENT"], () => renameSync(from, to));
}

/** The entry is deleted with the staging directory, after its replacement is in place. */
function discard({ volume, staging }: Move, path: string): void {
  const from = volume.entry(path);
  if (from !== undefined)
    unless(["ENOENT"], () => renameSync(from, hostPathOf(staging, `${STAGED}/${randomUUID()}`)));
}

async function renameJournal(volume: Cursor, from: string, to: string): Promise<void> {
  unless(["ENOENT"], () => renameSync(hostPathOf(volume, from), hostPathOf(volume, to)));
  await sync(volume, STAGED);
}

/** A task that mounts the whole volume may have written it. */
async function readJournal(volume: Cursor, path: string): Promise<Journal> {
  const text = await withRegularFile(volume.entry(path), (file, { size }) =>
    size > UPLOAD_RECORD_BYTES_MAX ? undefined : readFile(file, "utf8"),
  );
  const {
    discarded = [],
    removed = [],
    modes = [],
    owners = [],
    times = [],
  }: Partial<Journal> = JSON.parse(text ?? "{}");
  return {
    discarded: discarded.filter(isUploadPath),
    removed: removed.filter(isUploadPath),
    modes,
    owners,
    times: times.filter(([each]) => isUploadPath(each)),
  };
}

async function sync(volume: Cursor, path: string): Promise<void> {
  const fd = volume.directory(path);
  if (fd !== undefined) return await promisify(fsync)(fd);
  await withRegularFile(volume.entry(path), async (file) => {
    const handle = await open(file);
    await handle.sync().finally(() => handle.close());
  });
}

function hostPathOf(volume: Cursor, path: string): string {
  const hostPath = volume.entry(path);
  if (hostPath === undefined) throw concurrentChange(path);
  return hostPath;
}
