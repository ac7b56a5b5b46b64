// Serves clients that know no kinds of copies. Their uploads are refused once a task has changed an uploaded file.
import { text } from "node:stream/consumers";
import {
  DIRECTORY,
  hasFiles,
  isAtOrBelow,
  isFilledByTasks,
  isUploadPath,
  type UploadEntry,
} from "../../../contract/uploads/api.ts";
import { fileDigest, linkDigest } from "../../../contract/uploads/file-digest.ts";
import { UPLOAD_RECORD_BYTES_MAX } from "../../../contract/uploads/limits.ts";
import {
  OLDER_CHANGES_ENTRY,
  type OlderChanges,
  type OlderState,
} from "../../../contract/uploads/older-api.ts";
import { isObject } from "../../../kernel/is-object.ts";
import { FileError } from "../../files/file-error.ts";
import type { ArchiveEntry, ReadArchive } from "../../files/upload.ts";
import { applyUpload, type UploadVolume, withRecord } from "./apply.ts";
import { diskBytesOf } from "./frames.ts";
import { type UploadRecord, versionsAt } from "./record.ts";
import { type SurveyScope, survey } from "./survey.ts";

export function olderState(volume: UploadVolume, scope: SurveyScope): Promise<OlderState> {
  return withRecord(volume, async (cursor, record) => {
    const { path, skipped } = scope;
    const state = {
      revision: "",
      versions: versionsAt(record, path),
      ...(await survey(cursor, record, scope)),
    };
    const directories = state.added.filter((each) => cursor.directory(each) !== undefined);
    return {
      stamps: Object.fromEntries(
        state.versions.map(([each]) => [each, record.paths.get(each)?.stamp || "unknown"]),
      ),
      taskDirectories: isFilledByTasks(state) ? [path] : [...directories, ...skipped],
      kept: [],
      hasFiles: state.added.length > 0 || hasFiles(state.versions),
    };
  });
}

/** @param reserve gets the disk space that the changes need @throws FileError */
export async function applyOlderUpload(
  volume: UploadVolume,
  scope: SurveyScope,
  read: ReadArchive,
  reserve: (bytes: number) => Promise<void>,
): Promise<void> {
  const { path, skipped } = scope;
  const { record, modified } = await withRecord(volume, async (cursor, found) => ({
    record: found,
    ...(await survey(cursor, found, scope)),
  }));
  const { changes, entries } = await readChanges(read, record, path);
  const { stamps, removed, downloaded = {} } = changes;
  if (entries.size + removed.length > 0 && modified.length > 0) throw refusal(path, modified);
  const manifest = {
    revision: record.revision,
    origin: undefined,
    entries: [...entries.values()],
    removed,
    guarded: [],
    skipped,
  };
  await reserve(diskBytesOf(manifest));
  const { conflicts } = await applyUpload(volume, {
    path,
    mode: "mirror",
    manifest,
    read: (add) =>
      read(async ({ name, content }) => {
        const entry = entries.get(name);
        if (entry !== undefined) await add(entry, content());
      }),
    amend({ paths }) {
      for (const [each, digest] of Object.entries(downloaded)) paths.set(each, { digest });
      for (const [each, recorded] of paths)
        if (Object.hasOwn(stamps, each)) paths.set(each, { ...recorded, stamp: stamps[each] });
    },
  });
  if (conflicts.length > 0) throw refusal(path, conflicts);
}

function refusal(root: string, [path = ""]: readonly string[]): FileError {
  const name = path.slice(root.length + 1) || "it";
  return new FileError(
    409,
    `a container has changed ${name}, and two copies are never merged. Take the container's with tepui docker download --overwrite, or upgrade tepui on your machine`,
  );
}

/** Leaves out the entries of which only the stamp is new. */
async function readChanges(read: ReadArchive, { paths }: UploadRecord, root: string) {
  let changes: OlderChanges | undefined;
  const entries = new Map<string, UploadEntry>();
  await read(async (entry) => {
    const { name: path, kind: type, mode, uid, gid, target } = entry;
    if (changes === undefined) changes = await parseChanges(entry, root);
    else if (!Object.hasOwn(changes.stamps, path) || type === "hardlink" || type === "fifo")
      throw new FileError(400, `"${path}" is not a file, directory or symlink of ${OLDER_CHANGES_ENTRY}`);
    else {
      const digest =
        type === "file"
          ? await fileDigest(entry.content())
          : type === "symlink"
            ? linkDigest(target)
            : DIRECTORY;
      const { digest: base, mode: baseMode = mode & 0o1777 } = paths.get(path) ?? {};
      if (digest !== base || baseMode !== (mode & 0o1777))
        entries.set(path, {
          path,
          type,
          size: entry.diskBytes,
          mode,
          uid,
          gid,
          mtimeMs: +entry.mtime,
          target,
        });
    }
  });
  if (changes === undefined) throw new FileError(400, "the archive is empty");
  return { changes: changes as OlderChanges, entries };
}

async function parseChanges(entry: ArchiveEntry, root: string): Promise<OlderChanges> {
  if (entry.diskBytes > UPLOAD_RECORD_BYTES_MAX)
    throw new FileError(413, "too many changes (UPLOAD_RECORD_BYTES_MAX)");
  const json = await text(entry.content());
  const isInside = (each: unknown) =>
    typeof each === "string" && isUploadPath(each) && isAtOrBelow(each, root);
  const isTextByPath = (map: unknown): map is Record<string, string> =>
    isObject(map) && Object.entries(map).every(([key, value]) => isInside(key) && typeof value === "string");
  try {
    const { stamps, removed, downloaded = {} } = JSON.parse(json);
    const isValid = isTextByPath(stamps) && isTextByPath(downloaded) && removed.every(isInside);
    if (entry.name === OLDER_CHANGES_ENTRY && isValid) return { stamps, removed, downloaded };
  } catch {
    // Reported below.
  }
  throw new FileError(
    400,
    `the archive must start with ${OLDER_CHANGES_ENTRY}, which lists changes in ${root}`,
  );
}
