// Applies a client's changes to a volume. It replaces and removes only what an earlier upload made and no task has changed.
import { execFile } from "node:child_process";
import { posix } from "node:path";
import { promisify } from "node:util";
import {
  isAtOrBelow,
  isKeepFile,
  isUploadPath,
  UPLOAD_CHANGES_ENTRY,
  type UploadChanges,
} from "../../../contract/uploads/api.ts";
import { UPLOAD_RECORD_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { atPath, FileError } from "../../files/file-error.ts";
import { type FileTree, hostPath, type TreeNode } from "../../files/file-tree.ts";
import type { ArchiveEntry, ReadArchive } from "../../files/upload.ts";
import { ABSENT, DIRECTORY, digestAt, digestOfPath, FOREIGN, type Slot, withSlot } from "./digests.ts";
import { readRecord, type Uploaded, type UploadRecord, writeRecord } from "./record.ts";
import { findTaskDirectories, holdsTaskFiles } from "./state.ts";
import { changeMode, discardStaged, install, modeOf, remove, stage } from "./write.ts";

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
  const isTextByPath = (map: unknown): map is Record<string, string> =>
    isObject(map) && Object.entries(map).every(([key, text]) => isInside(key) && typeof text === "string");
  try {
    const { stamps, removed, downloaded = {} } = JSON.parse(Buffer.concat(chunks).toString());
    const isValid = isTextByPath(stamps) && isTextByPath(downloaded) && removed.every(isInside);
    if (entry.name === UPLOAD_CHANGES_ENTRY && isValid) return { stamps, removed, downloaded };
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
  for (const [each, clientDigest] of Object.entries(changes.downloaded ?? {}))
    record.paths.set(each, { stamp: "", digest: FOREIGN, ...record.paths.get(each), clientDigest });
  for (const each of paths) {
    if (isForeign(upload, each)) continue;
    if (each !== path && !isKeepFile(each)) record.directories.add(posix.dirname(each));
    if (!record.paths.has(each) && (await digestOfPath(tree, each, [])) === ABSENT)
      record.paths.set(each, { stamp: "", digest: ABSENT });
  }
  await writeRecord(root, record);
  return upload;
}

function isForeign({ foreign }: Upload, path: string): boolean {
  for (let each = path; each !== "."; each = posix.dirname(each)) if (foreign.has(each)) return true;
  return false;
}

/** If a task has changed one of the files, all stay: they may be a database that was uploaded once. */
async function removeAll(upload: Upload): Promise<void> {
  const { tree, record, changes } = upload;
  const removable: [path: string, digest: string][] = [];
  let isChanged = false;
  for (const path of changes.removed.toSorted().reverse()) {
    const { digest = FOREIGN } = record.paths.get(path) ?? {};
    const current = digest === FOREIGN ? ABSENT : await digestOfPath(tree, path, [digest]);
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
  const merged = isForeign(upload, path)
    ? undefined
    : await withSlot(tree, path, async (slot) => slot && (await merge(upload, slot, entry, before)));
  const result = merged ?? kept(before, undefined);
  record.paths.set(path, { ...result, stamp });
  if (result.isKept) foreign.add(path);
}

type Merged = Omit<Uploaded, "stamp">;

/** A task's version stays. */
function kept(before: Uploaded | undefined, clientDigest: string | undefined): Merged {
  const digest = before === undefined || before.digest === ABSENT ? FOREIGN : before.digest;
  return { digest, clientDigest, isKept: true };
}

async function merge(
  upload: Upload,
  slot: Slot,
  entry: ArchiveEntry,
  before: Uploaded | undefined,
): Promise<Merged> {
  const { tree, root, isSmall } = upload;
  const { digest: base = FOREIGN, clientDigest = base, mode, stamp, isKept } = before ?? {};
  const incoming = await stage(root, slot.parent, entry, isSmall);
  const current = await digestAt(tree, slot, [base, clientDigest, incoming]);
  const accepted = { digest: incoming, mode: modeOf(entry) };
  if (current === incoming) {
    // A file that a task has created now takes edits, but is not removed with the client's copy.
    if (base === FOREIGN && incoming !== DIRECTORY) return { digest: FOREIGN, clientDigest: incoming };
    if (mode !== undefined && mode !== accepted.mode) await followMode(upload, slot, entry);
    return accepted;
  }
  // The client's file has only a new time, so a task's change or removal of it stands.
  const isUnchanged = incoming === clientDigest && incoming !== DIRECTORY;
  if (isUnchanged && clientDigest !== base) return kept(before, incoming);
  if (isUnchanged && stamp !== "" && !isKept) return accepted;
  const isReplaceable = current !== FOREIGN && [base, clientDigest, ABSENT].includes(current);
  return isReplaceable && (await install(tree, root, slot, entry)) ? accepted : kept(before, incoming);
}

/** A database refuses to start if its directory has another mode. */
async function followMode({ tree, record }: Upload, slot: Slot, entry: ArchiveEntry): Promise<void> {
  if (!(await holdsTaskFiles(tree, record, slot))) await changeMode(tree, slot, entry);
}
