// Uploads to a cluster or an agent of the release with log format 11, which merges file by file. It gets seeds, sources and single
// files, but no changes to a directory that may be data.
import type { HeaderData } from "tar";
import { TAR_END, tarPadding } from "../../../../../contract/images/tar-entry.ts";
import { tarHeader } from "../../../../../contract/images/tar-header.ts";
import {
  OLDER_CHANGES_ENTRY,
  type OlderChanges,
  type OlderState,
} from "../../../../../contract/uploads/older-api.ts";
import { EngineError } from "../../../../../frameworks/docker/http/errors.ts";
import { KINDS, type Reason, UPLOAD_ROUTES } from "../../../../../frameworks/docker/uploads/api.ts";
import type { VolumeUpload } from "../upload.ts";
import type { Workstation } from "../workstation.ts";
import { readLarge } from "./content.ts";
import type { Occasion } from "./round.ts";
import { isEmpty, type Listing } from "./scan.ts";
import { localPathOf, viewOf } from "./view.ts";
import { describeAbsent, type Notice, nameKeys, notUploaded } from "./warnings.ts";

export async function syncWithOlderCluster(
  { upstream }: Workstation,
  upload: VolumeUpload,
  reason: Reason,
  { purpose, container }: Occasion,
) {
  const query = { volume: upload.volume, path: upload.subpath };
  const readState = () => upstream.json<OlderState>("GET", UPLOAD_ROUTES.uploads, { query });
  const { stamps, taskDirectories, hasFiles } = await readState();
  const view = await viewOf(upload, KINDS[reason], taskDirectories);
  const hadFiles = hasFiles || Object.keys(stamps).length > 0;
  const done = (...notices: readonly Notice[]) => ({ notices, view, hadFiles });
  const unsent = taskDirectories.filter((key) => !isEmpty(upload.real + key.slice(upload.subpath.length)));
  const changed = [...view.files].filter(([key, { stamp }]) => stamps[key] !== stamp);
  const removed = Object.keys(stamps).filter((key) => !view.files.has(key) && !view.isSkipped(key, true));
  const keys = [...changed.map(([key]) => key), ...removed];
  const isSource = view.kind === "source" || upload.isFile;
  if (isEmpty(upload.real) && (view.files.size === 0 || !isSource || !hadFiles))
    return hadFiles ? done(describeAbsent(view)) : done();
  const stale = isSource || !hadFiles ? unsent : [...keys, ...unsent];
  const text = `${nameKeys(upload, stale)} is not uploaded: containers may have written there, and the cluster runs an older release, which would merge both copies. Upgrade it, or mount ${upload.source} read-only`;
  const notices = stale.length === 0 ? [] : [notUploaded(view, stale, text)];
  if (purpose === "create" || (hadFiles && !isSource)) return { notices, view, hadFiles };
  const changes = { stamps: Object.fromEntries(changed.map(([key, { stamp }]) => [key, stamp])), removed };
  if (keys.length > 0)
    await upstream.json("PUT", UPLOAD_ROUTES.uploads, {
      query: { ...query, ...(container && { container }) },
      body: archiveOf(view.files, changes),
    });
  const [kept] = (await readState()).kept;
  if (kept === undefined) return { notices, view, hadFiles };
  throw new EngineError(
    409,
    `you and a container have both changed ${localPathOf(upload, kept)}. Make both equal with docker cp`,
  );
}

async function* archiveOf(files: Listing, changes: OlderChanges): AsyncGenerator<Uint8Array> {
  const header = (fields: HeaderData) => tarHeader({ mode: 0o644, size: 0, mtime: new Date(0), ...fields });
  const list = Buffer.from(JSON.stringify(changes));
  yield Buffer.concat([
    header({ path: OLDER_CHANGES_ENTRY, type: "File", size: list.length }),
    list,
    tarPadding(list.length),
  ]);
  for (const [path, file] of files) {
    if (!Object.hasOwn(changes.stamps, path)) continue;
    const { mode, uid, gid, mtime, size } = file.stats;
    const fields = { path, mode: mode & 0o7777, uid, gid, mtime };
    if (file.stats.isDirectory()) yield header({ ...fields, type: "Directory" });
    else if (file.target !== undefined)
      yield header({ ...fields, type: "SymbolicLink", linkpath: file.target });
    else {
      yield header({ ...fields, type: "File", size });
      yield* readLarge(file);
      if (tarPadding(size).length > 0) yield tarPadding(size);
    }
  }
  yield TAR_END;
}
