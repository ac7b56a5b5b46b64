// Reads the state of a copy, and sends an upload; see UploadManifest.
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import {
  FRAME_HEADER_BYTES,
  FRAME_OMITTED,
  STALE_STATUS,
  type UploadEntry,
  type UploadManifest,
  type UploadMode,
  type UploadResult,
} from "../../../../../contract/uploads/api.ts";
import { UPLOAD_BYTES_MAX, UPLOAD_ENTRIES_MAX } from "../../../../../contract/uploads/limits.ts";
import { pacer } from "../../../../../contract/uploads/pacer.ts";
import { hasStatus, ifNotFound } from "../../../../../frameworks/docker/http/errors.ts";
import { type MountState, UPLOAD_ROUTES } from "../../../../../frameworks/docker/uploads/api.ts";
import { resolveParents } from "../binds.ts";
import { PROXY_UPLOAD_ATTEMPTS_MAX } from "../limits.ts";
import type { VolumeUpload } from "../upload.ts";
import type { Workstation } from "../workstation.ts";
import { isSmall, readLarge, readSmall } from "./content.ts";
import { ChangedError, isSameListing, type LocalFile } from "./scan.ts";
import { modeOf, type View } from "./view.ts";

const BATCH_BYTES = 128 * 1024;

type Location = Pick<VolumeUpload, "volume" | "subpath">;

interface StateQuery {
  readonly listed?: "true";
}

/** @throws EngineError if the volume does not exist */
export function requireState(
  { upstream }: Workstation,
  { volume, subpath }: Location,
  query: StateQuery = {},
) {
  return upstream.json<MountState>("GET", UPLOAD_ROUTES.copy, { query: { ...query, volume, path: subpath } });
}

/** @returns undefined if the volume does not exist */
export function readState(
  workstation: Workstation,
  location: Location,
  query: StateQuery = {},
): Promise<MountState | undefined> {
  return requireState(workstation, location, query).catch(ifNotFound);
}

/** Repeats an attempt that has failed because the copy has changed since its state was read. */
export async function retryWhileStale<Result>(
  attempt: () => Promise<Result>,
  isStale = isStaleRevision,
): Promise<Result> {
  for (let count = 1; ; count++) {
    try {
      return await attempt();
    } catch (error) {
      if (!isStale(error) || count === PROXY_UPLOAD_ATTEMPTS_MAX) throw error;
    }
  }
}

export function isStaleRevision(error: unknown): boolean {
  return hasStatus(error, STALE_STATUS);
}

/** Identifies a path on this machine. */
export async function originOf({ machine }: Workstation, source: string): Promise<string> {
  return createHash("sha256")
    .update(`${machine} ${await resolveParents(source)}`)
    .digest("base64url")
    .slice(0, 22);
}

export interface Changes extends Partial<Omit<UploadManifest, "entries" | "origin" | "times">> {
  readonly mode: UploadMode;
  readonly revision: string;
  /** The paths of the entries. */
  readonly keys: readonly string[];
  /** The paths of which only the time is sent. */
  readonly touched?: readonly string[];
  /** Is placed first, if it has not been, which creates the volume on its agent. */
  readonly container?: string | undefined;
}

/**
 * Only a source can exceed the limits of one upload, and is then sent in several.
 * @throws ChangedError if the files change meanwhile, unless they are a source
 */
export async function sendChanges(
  workstation: Workstation,
  view: View,
  changes: Changes,
): Promise<UploadResult> {
  const wanted = new Set(changes.keys);
  const files = [...view.files].filter(([key]) => wanted.has(key));
  let bytes = 0;
  const end = files.findIndex(([, { stats }], at) => {
    bytes += stats.isFile() ? stats.size : 0;
    return at > 0 && (at === UPLOAD_ENTRIES_MAX || bytes > UPLOAD_BYTES_MAX);
  });
  const result = await sendUpload(workstation, view, changes, end < 0 ? files : files.slice(0, end));
  if (end < 0 || result.conflicts.length > 0) return result;
  const revision = (await readState(workstation, view.upload))?.revision ?? "";
  const keys = files.slice(end).map(([key]) => key);
  const rest = { ...changes, mode: "mirror", revision, keys, removed: [], touched: [] } as const;
  return await sendChanges(workstation, view, rest);
}

async function sendUpload(
  workstation: Workstation,
  view: View,
  { mode, keys: _, touched = [], container, ...fields }: Changes,
  files: readonly (readonly [string, LocalFile])[],
): Promise<UploadResult> {
  const { upload, kind, skipped } = view;
  // Installing or removing an entry changes the time of its directory.
  const directories = files.map(([key, { stats }]) => (stats.isDirectory() ? key : ""));
  const parents = [...files.map(([key]) => key), ...(fields.removed ?? [])].map((key) => dirname(key));
  const times = [...new Set([...touched, ...directories, ...parents])].flatMap((key) => {
    const file = view.files.get(key);
    return file === undefined ? [] : [[key, file.stats.mtimeMs] as const];
  });
  const manifest: UploadManifest = {
    origin: await originOf(workstation, upload.source),
    entries: files.map(([key, file]) => entryOf(view, key, file)),
    removed: [],
    guarded: [],
    skipped,
    times,
    inheritsOwner: kind === "data",
    ...fields,
  };
  async function verify(): Promise<void> {
    if (kind !== "source" && !isSameListing(view.files, (await view.again()).files))
      throw new ChangedError(upload.source);
  }
  const query = { volume: upload.volume, path: upload.subpath, mode, ...(container && { container }) };
  const body = framesOf(
    manifest,
    files.map(([, file]) => file),
    verify,
  );
  return await workstation.upstream.json("PUT", UPLOAD_ROUTES.copy, { query, body });
}

/** Records what a download has put in place. */
export async function sendBaseline(
  workstation: Workstation,
  upload: Location & { readonly source: string },
  fields: Pick<UploadManifest, "revision" | "skipped" | "versions">,
  { returned }: { readonly returned?: boolean } = {},
): Promise<void> {
  const manifest = {
    origin: await originOf(workstation, upload.source),
    entries: [],
    removed: [],
    guarded: [],
    ...fields,
  };
  const query = {
    volume: upload.volume,
    path: upload.subpath,
    mode: "rebase",
    ...(returned && { returned: "true" }),
  };
  await workstation.upstream.json("PUT", UPLOAD_ROUTES.copy, { query, body: framesOf(manifest, []) });
}

function entryOf(view: View, path: string, file: LocalFile): UploadEntry {
  const { stats, target } = file;
  const type = stats.isDirectory() ? "directory" : stats.isFile() ? "file" : "symlink";
  const { uid, gid, mtimeMs } = stats;
  return {
    path,
    type,
    size: type === "file" ? stats.size : 0,
    mode: modeOf(view, file),
    uid,
    gid,
    mtimeMs,
    target,
  };
}

/** @param verify precedes the last frame, without which the agent applies nothing */
async function* framesOf(
  manifest: UploadManifest,
  files: readonly LocalFile[],
  verify?: () => Promise<void>,
): AsyncGenerator<Uint8Array> {
  const json = Buffer.from(JSON.stringify(manifest));
  yield Buffer.concat([header(json.length), json]);
  const pause = pacer();
  const batch: Buffer[] = [];
  let bytes = 0;
  for (const file of files.filter(({ stats }) => stats.isFile())) {
    await pause();
    const content = isSmall(file) ? readSmall(file) : undefined;
    batch.push(header(isSmall(file) ? (content?.length ?? FRAME_OMITTED) : file.stats.size));
    if (content !== undefined) batch.push(content);
    bytes += file.stats.size + FRAME_HEADER_BYTES;
    if (bytes < BATCH_BYTES && isSmall(file)) continue;
    yield Buffer.concat(batch.splice(0));
    bytes = 0;
    if (!isSmall(file)) yield* readLarge(file);
  }
  await verify?.();
  yield Buffer.concat([...batch, header(0)]);
}

function header(length: number): Buffer {
  const buffer = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  buffer.writeUInt32BE(length);
  return buffer;
}
