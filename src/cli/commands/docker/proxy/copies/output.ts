// Applies what containers have changed in a source to the local files. Unlike `tepui docker download`, it works in place, because
// the caller of `docker run` may have the directory or its files open.
import { mkdirSync, renameSync, rmdirSync, unlinkSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  DIRECTORY,
  isAtOrBelow,
  isAtOrBelowAny,
  isUploadPath,
  lineageOf,
  type Version,
} from "../../../../../contract/uploads/api.ts";
import { EngineError } from "../../../../../frameworks/docker/http/errors.ts";
import { KINDS, type MountState, UPLOAD_ROUTES } from "../../../../../frameworks/docker/uploads/api.ts";
import { pushAll } from "../../../../../kernel/lists.ts";
import { extractAs } from "../../mounts/extract.ts";
import { NO_LIMITS } from "../../mounts/omitted.ts";
import { PROXY_OUTPUT_REQUESTS_MAX } from "../limits.ts";
import { currentPath, type VolumeUpload } from "../upload.ts";
import type { Workstation } from "../workstation.ts";
import { hasTaskChanges } from "./data.ts";
import {
  DOWNLOAD_PREFIX,
  type Listing,
  type LocalFile,
  lstatIfPresent,
  namesIn,
  scan,
  stampOf,
} from "./scan.ts";
import { readState, sendBaseline } from "./send.ts";
import { modeOf, type View, viewOf } from "./view.ts";
import { nameKeys } from "./warnings.ts";

/** A path in which the cluster's copy differs from the baseline. A digest is undefined where the path is missing. */
interface Change {
  readonly key: string;
  readonly base: string | undefined;
  readonly local: string | undefined;
  readonly remote: string | undefined;
  readonly downloaded: LocalFile | undefined;
}

interface Download {
  readonly files: Listing;
  /** Special files, and links to the outside. */
  readonly skipped: readonly string[];
  /** Whether a path that `files` lacks is missing in the cluster. */
  covers(key: string): boolean;
}

/** @returns the paths that cannot be downloaded @throws Error without changing a file if one has changed on both sides */
export async function downloadOutput(
  workstation: Workstation,
  given: VolumeUpload,
): Promise<readonly string[]> {
  const state = await readState(workstation, given);
  if (state === undefined || !hasTaskChanges(state)) return [];
  if (KINDS[state.reason ?? "unknown"] !== "source") throw new Error("the copy is no longer a source");
  const upload = { ...given, real: await currentPath(given, given.isFile) };
  const directory = upload.isFile ? dirname(upload.real) : upload.real;
  await mkdir(directory, { recursive: true });
  const view = await viewOf(upload, "source", state.inner);
  const work = await mkdtemp(join(directory, DOWNLOAD_PREFIX));
  try {
    const download = await fetchChanged(workstation, view, state, join(work, "new"));
    // This also tells a removed file from a removed volume.
    if ((await readState(workstation, upload))?.revision !== state.revision)
      throw new Error("the cluster's copy was replaced during the download");
    const changes = await compare(workstation, view, state, download);
    apply(
      view,
      changes.filter(({ local, remote }) => local !== remote),
    );
    const baseline = {
      revision: state.revision,
      skipped: state.inner,
      versions: nextBaseline(view, state, changes),
    };
    // The output is complete even if the volume's disk is full. The volume then stays.
    await sendBaseline(workstation, upload, baseline).catch(() => undefined);
    return download.skipped;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

function realPathOf({ upload }: View, key: string): string {
  return upload.real + key.slice(upload.subpath.length);
}

/** As in a download, an existing repository stays as it is: git runs the programs that its configuration names. */
function isExcluded(view: View, key: string, isDirectory: boolean): boolean {
  const isRepository = (each: string) =>
    /\/\.git$/i.test(each) && lstatIfPresent(realPathOf(view, each)) !== undefined;
  return view.isSkipped(key, isDirectory) || lineageOf(key).some(isRepository);
}

async function fetchChanged(
  { upstream }: Workstation,
  view: View,
  { modified, added }: MountState,
  to: string,
): Promise<Download> {
  const { volume, subpath } = view.upload;
  const listed = new Set(
    [...modified, ...added].filter((key) => isUploadPath(key) && isAtOrBelow(key, subpath)),
  );
  const outermost = [...listed].filter(
    (key) => !isAtOrBelowAny(dirname(key), listed) && !isExcluded(view, key, true),
  );
  const paths = new Set(listed.size > PROXY_OUTPUT_REQUESTS_MAX ? [subpath] : outermost);
  const entries: string[] = [];
  for (const path of paths) {
    const archive = await upstream
      .stream("GET", UPLOAD_ROUTES.files, { query: { volume, path } })
      .catch((error: unknown) =>
        error instanceof EngineError && error.status === 404 ? undefined : Promise.reject(error),
      );
    if (archive !== undefined) pushAll(entries, await extractAs(archive, to, path.slice(subpath.length)));
  }
  const skipped = new Set(entries.map((rest) => subpath + rest));
  return {
    files: await scan(to, subpath, (key, isDirectory) => isExcluded(view, key, isDirectory), NO_LIMITS),
    skipped: [...skipped].filter((key) => isAtOrBelowAny(key, listed) && !isExcluded(view, key, false)),
    covers: (key) => isAtOrBelowAny(key, paths) && !skipped.has(key) && !isExcluded(view, key, true),
  };
}

/** A directory precedes its entries. */
async function compare(
  { digests }: Workstation,
  view: View,
  { versions }: MountState,
  { files, covers }: Download,
): Promise<readonly Change[]> {
  const baseline = new Map(versions.map(([key, digest]) => [key, digest]));
  const changes: Change[] = [];
  for (const key of [...new Set([...files.keys(), ...[...baseline.keys()].filter(covers)])].sort()) {
    const [base, own, downloaded] = [baseline.get(key), view.files.get(key), files.get(key)];
    const remote = downloaded && (await digests.of(downloaded));
    if (remote !== base)
      changes.push({ key, base, remote, downloaded, local: own && (await digests.of(own)) });
  }
  return changes;
}

function findConflicts(view: View, changes: readonly Change[]): readonly string[] {
  const created = new Set(changes.flatMap(({ key, remote }) => (remote === DIRECTORY ? key : [])));
  function isAsScanned(key: string): boolean {
    const stats = lstatIfPresent(realPathOf(view, key));
    return (stats && stampOf(stats, stats.isDirectory())) === view.files.get(key)?.stamp;
  }
  const isDirectory = (key: string) => view.files.get(key)?.stats.isDirectory() === true && isAsScanned(key);
  const isWritable = (key: string) =>
    created.has(dirname(key)) ||
    (isAsScanned(key) && (key === view.upload.subpath || isDirectory(dirname(key))));
  return changes.flatMap(({ key, base, local }) => (local === base && isWritable(key) ? [] : key));
}

/** It is synchronous, so that the check directly precedes the writes. */
function apply(view: View, changes: readonly Change[]): void {
  const conflicts = findConflicts(view, changes);
  if (conflicts.length > 0)
    throw new Error(`you and a container have both changed ${nameKeys(view.upload, conflicts)}`);
  for (const { key, local, remote } of changes.toReversed()) {
    const path = realPathOf(view, key);
    if (local === DIRECTORY) {
      if (namesIn(path).length === 0) rmdirSync(path);
    } else if (local !== undefined && (remote === undefined || remote === DIRECTORY)) unlinkSync(path);
  }
  for (const { key, downloaded } of changes) {
    if (downloaded?.stats.isDirectory()) mkdirSync(realPathOf(view, key), downloaded.stats.mode);
    else if (downloaded !== undefined) renameSync(downloaded.path, realPathOf(view, key));
  }
}

function nextBaseline(view: View, { versions }: MountState, changes: readonly Change[]): readonly Version[] {
  const next = new Map(versions.map((version) => [version[0], version]));
  for (const { key, remote, downloaded } of changes) {
    if (remote === undefined) next.delete(key);
    else next.set(key, [key, remote, downloaded && modeOf(view, downloaded)]);
  }
  return [...next.values()];
}
