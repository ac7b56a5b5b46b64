// Applies a client's changes to a volume. It replaces and removes only what an earlier upload made and no task has changed.
import { execFile } from "node:child_process";
import { posix } from "node:path";
import { promisify } from "node:util";
import {
  isAtOrBelow,
  isUploadPath,
  UPLOAD_CHANGES_ENTRY,
  type UploadChanges,
} from "../../../contract/uploads/api.ts";
import { UPLOAD_RECORD_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { atPath, FileError } from "../../files/file-error.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";
import type { ArchiveEntry, ReadArchive } from "../../files/upload.ts";
import { ABSENT, DIRECTORY, digestAt, FOREIGN, type Slot, withSlot } from "./digests.ts";
import { readRecord, type Uploaded, type UploadRecord, writeRecord } from "./record.ts";
import { findTaskDirectories } from "./state.ts";
import { changeMode, discardStaged, install, modeOf, remove, stage } from "./write.ts";

/** Files that people put into an otherwise empty data directory. */
const KEEP_FILE = /\/\.(gitkeep|keep|gitignore|DS_Store)$/;
/** For more files, one sync of the file system is faster than one of each file. */
const SYNCED_FILES_MAX = 100;

interface Upload {
  readonly tree: FileTree;
  readonly root: TreeNode;
  readonly record: UploadRecord;
  readonly changes: UploadChanges;
  /** The paths that tasks own, with everything below them. */
  readonly foreign: Set<string>;
  readonly isSmall: boolean;
}

/** @param path the directory or file that the changes are in @throws FileError */
export function applyUpload(tree: FileTree, path: string, read: ReadArchive): Promise<void> {
  return tree.withPath("/", async (root) => {
    let upload: Upload | undefined;
    try {
      await read(async (entry) => {
        const started = upload;
        if (started === undefined) upload = await begin(tree, root, path, await parseChanges(entry, path));
        else await atPath(entry.name, () => add(started, entry));
      });
    } finally {
      await discardStaged(root);
    }
    if (upload === undefined) throw new FileError(400, "the archive is empty");
    if (!upload.isSmall)
      await promisify(execFile)("sync", ["-f", hostPath(root).replace("self", `${process.pid}`)]);
    await writeRecord(root, upload.record);
  });
}

async function parseChanges(entry: ArchiveEntry, path: string): Promise<UploadChanges> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of entry.content()) {
    size += chunk.length;
    if (size > UPLOAD_RECORD_BYTES_MAX)
      throw new FileError(413, "too many changes (UPLOAD_RECORD_BYTES_MAX)");
    chunks.push(chunk);
  }
  const isInside = (each: unknown) =>
    typeof each === "string" && isUploadPath(each) && isAtOrBelow(each, path);
  try {
    const { stamps, removed } = JSON.parse(Buffer.concat(chunks).toString());
    const hasStamps =
      isObject(stamps) &&
      Object.entries(stamps).every(([key, stamp]) => isInside(key) && typeof stamp === "string");
    if (entry.name === UPLOAD_CHANGES_ENTRY && hasStamps && removed.every(isInside))
      return { stamps: stamps as UploadChanges["stamps"], removed };
  } catch {
    // Reported below.
  }
  throw new FileError(
    400,
    `the archive must start with ${UPLOAD_CHANGES_ENTRY}, which lists changes in ${path}`,
  );
}

/** Records the new paths before it creates them. After a crash, they would otherwise look like the files of a task. */
async function begin(tree: FileTree, root: TreeNode, path: string, changes: UploadChanges): Promise<Upload> {
  const record = await readRecord(tree, root);
  const foreign = new Set(await findTaskDirectories(tree, record, path));
  const paths = Object.keys(changes.stamps);
  const upload = { tree, root, record, changes, foreign, isSmall: paths.length <= SYNCED_FILES_MAX };
  await (await tree.ensureDirectory(posix.dirname(`/${path}`))).handle.close();
  await removeAll(upload);
  for (const each of paths) {
    if (isForeign(upload, each)) continue;
    if (each !== path && !KEEP_FILE.test(each)) record.directories.add(posix.dirname(each));
    if (!record.paths.has(each) && (await digestOf(upload, each, [])) === ABSENT)
      record.paths.set(each, { stamp: "", digest: ABSENT });
  }
  await writeRecord(root, record);
  return upload;
}

function isForeign({ foreign }: Upload, path: string): boolean {
  for (let each = path; each !== "."; each = posix.dirname(each)) if (foreign.has(each)) return true;
  return false;
}

function digestOf({ tree }: Upload, path: string, expected: readonly string[]): Promise<string> {
  return withSlot(tree, path, async (slot) => (slot ? await digestAt(tree, slot, expected) : ABSENT));
}

/** If a task has changed one of the files, all stay: they may be a database that was uploaded once. */
async function removeAll(upload: Upload): Promise<void> {
  const { tree, record, changes } = upload;
  const removable: [path: string, digest: string][] = [];
  let isChanged = false;
  for (const path of changes.removed.toSorted().reverse()) {
    const { digest = FOREIGN } = record.paths.get(path) ?? {};
    const current = digest === FOREIGN ? ABSENT : await digestOf(upload, path, [digest]);
    if (current === ABSENT) record.paths.delete(path);
    else record.paths.set(path, { stamp: "", digest });
    if (current === digest && current !== ABSENT) removable.push([path, digest]);
    else isChanged ||= current !== ABSENT;
  }
  for (const [path, digest] of isChanged ? [] : removable) {
    if (!(await withSlot(tree, path, async (slot) => slot && (await remove(slot, digest === DIRECTORY)))))
      continue;
    record.paths.delete(path);
    record.directories.delete(path);
  }
}

async function add(upload: Upload, entry: ArchiveEntry): Promise<void> {
  const { tree, record, changes, foreign } = upload;
  const { name: path, kind } = entry;
  const stamp = isUploadPath(path) ? changes.stamps[path] : undefined;
  if (stamp === undefined || kind === "hardlink" || kind === "fifo")
    throw new FileError(400, `"${path}" is not a file, directory or symlink of ${UPLOAD_CHANGES_ENTRY}`);
  const before = record.paths.get(path);
  const digest = isForeign(upload, path)
    ? undefined
    : await withSlot(tree, path, async (slot) => slot && (await merge(upload, slot, entry, before)));
  if (digest !== undefined) return void record.paths.set(path, { stamp, digest, mode: modeOf(entry) });
  const base = before === undefined || before.digest === ABSENT ? FOREIGN : before.digest;
  record.paths.set(path, { stamp, digest: base, isKept: true });
  foreign.add(path);
}

/** @returns the entry's digest, or undefined if a task's version stays */
async function merge(upload: Upload, slot: Slot, entry: ArchiveEntry, before: Uploaded | undefined) {
  const { tree, root, isSmall } = upload;
  const { digest: base = FOREIGN, mode } = before ?? {};
  const incoming = await stage(root, slot.parent, entry, isSmall);
  const current = await digestAt(tree, slot, [base, incoming]);
  if (current === incoming && (base !== FOREIGN || incoming === DIRECTORY)) {
    if (mode !== undefined && mode !== modeOf(entry)) await changeMode(tree, slot, entry);
    return incoming;
  }
  if (base === FOREIGN) return undefined;
  // The client's file has only a new time, so a task's change or removal of it stands.
  if (incoming === base && before?.stamp !== "" && !before?.isKept && incoming !== DIRECTORY) return incoming;
  const isReplaceable = current === base || current === ABSENT;
  return isReplaceable && (await install(tree, root, slot, entry)) ? incoming : undefined;
}
