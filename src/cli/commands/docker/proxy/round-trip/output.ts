// Downloads what containers have changed in a copy, applies it to the local files, and makes it the new baseline.
import { constants } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { dirname, join, posix } from "node:path";
import { DIRECTORY, isAtOrBelowAny, type Version } from "../../../../../contract/uploads/api.ts";
import { ifNotFound } from "../../../../../frameworks/docker/http/errors.ts";
import { KINDS, type MountState, UPLOAD_ROUTES } from "../../../../../frameworks/docker/uploads/api.ts";
import { hasRunningService, hasTaskChanges } from "../copies/data.ts";
import { DOWNLOAD_PREFIX } from "../copies/scan.ts";
import { readState, sendBaseline } from "../copies/send.ts";
import { modeOf, type View, viewOf, visibleState } from "../copies/view.ts";
import { nameKeys } from "../copies/warnings.ts";
import { PROXY_OUTPUT_REQUESTS_MAX } from "../limits.ts";
import type { Output } from "../tracker.ts";
import { currentPath } from "../upload.ts";
import type { Workstation } from "../workstation.ts";
import { applyChanges, type Compared } from "./apply.ts";
import { readArchive } from "./archive.ts";
import { stillForeign } from "./begin.ts";
import {
  type Change,
  changesOf,
  findRefusals,
  hasOtherMode,
  isEdited,
  listedChanges,
  type Refusals,
  type Remote,
  UNREAD,
} from "./changes.ts";

/** Of an empty directory that the agent has created instead of an upload. */
const BARE_MODE = 0o755;

/** @throws Error without changing a file if one has changed on both sides */
export async function downloadOutput(
  workstation: Workstation,
  output: Output,
  isForeground: boolean,
): Promise<Refusals> {
  const found = await readState(workstation, output.upload, { listed: "true" });
  if (isForeground && found?.isPlaced !== true) throw new Error("no agent has that volume");
  // The wait for another detached container may have returned everything, and removed the volume.
  if (found?.isPlaced !== true) return new Map();
  const kind = KINDS[found.reason ?? "unknown"];
  if (kind !== "source" && !hasTaskChanges(found)) return new Map();
  if (kind !== "source" && isForeground && hasRunningService(found))
    throw new Error("the copy is no longer a source, and another container is using it");
  const upload = { ...output.upload, real: await currentPath(output.upload, output.upload.isFile) };
  const directory = upload.isFile ? dirname(upload.real) : upload.real;
  if (hasTaskChanges(found) || found.listed === undefined) await mkdir(directory, { recursive: true });
  const state = withRoot(found, upload.subpath, upload.isFile);
  const view = await viewOf(upload, kind, [...state.inner, ...stillForeign(output, found)]);
  const listed = listedChanges(view, state);
  const paths = state.listed === undefined ? [upload.subpath] : pathsToFetch(listed);
  const work = paths.length > 0 ? await mkdtemp(join(directory, DOWNLOAD_PREFIX)) : undefined;
  try {
    const files = await fetchAll(workstation, view, state, paths, work);
    // This also distinguishes a removed file from a removed volume.
    if (work !== undefined && (await readState(workstation, upload))?.revision !== state.revision)
      throw new Error("the cluster's copy was replaced during the download");
    const all =
      state.listed === undefined ? compareWhole(view, state, files) : withContent(view, state, listed, files);
    const refusals = findRefusals(upload, all);
    const held = new Set([...refusals].flatMap(([key, reason]) => (reason === "setuid" ? [] : key)));
    const changes = all.filter(({ key }) => !isAtOrBelowAny(key, held));
    const wholes = kind === "source" ? output.foreign.map(([key]) => key) : [upload.subpath];
    await checkUnmerged(workstation, view, state, changes, wholes);
    applyChanges(view, await withLocalDigests(workstation, view, changes), work);
    const baseline = {
      revision: state.revision,
      skipped: state.inner,
      versions: nextBaseline(found, upload.subpath, changes),
    };
    // The copy counts as returned only if the next container can get the same files from this machine.
    const returned = kind !== "source" && refusals.size === 0 && (await isWithinLimits(view));
    // The output is complete even if the volume's disk is full. The volume then stays.
    if (changes.some(({ key }) => key !== upload.subpath || state === found))
      await sendBaseline(workstation, upload, baseline, { returned }).catch(() => undefined);
    // A socket may be in use by another foreground container, whose exit reports what is left.
    const hasPeer = state.users.some((user) => user.canWrite && user.isForeground);
    return new Map([...refusals].filter(([, reason]) => reason !== "special" || !hasPeer));
  } finally {
    if (work !== undefined) await rm(work, { recursive: true, force: true });
  }
}

async function isWithinLimits(view: View): Promise<boolean> {
  return (await view.again().catch(() => undefined)) !== undefined;
}

/** The baseline lacks a directory that was empty at the start. */
function withRoot(state: MountState, root: string, isFile: boolean): MountState {
  if (isFile || state.versions.some(([key]) => key === root)) return state;
  return { ...state, versions: [[root, DIRECTORY, BARE_MODE], ...state.versions] };
}

function needsContent({ remote }: Change): boolean {
  return (
    remote?.digest === UNREAD &&
    [constants.S_IFREG, constants.S_IFLNK].includes(remote.mode & constants.S_IFMT)
  );
}

/** The files with new content, or else directories that contain them. */
function pathsToFetch(changes: readonly Change[]): readonly string[] {
  const edited = new Set(changes.filter(isEdited).map(({ key }) => key));
  const outermost = (key: string): string => (edited.has(dirname(key)) ? outermost(dirname(key)) : key);
  let paths = new Set(changes.filter(needsContent).map(({ key }) => outermost(key)));
  let depth = [...paths].reduce((most, key) => Math.max(most, key.split("/").length), 0);
  while (paths.size > PROXY_OUTPUT_REQUESTS_MAX && --depth > 0)
    paths = new Set([...paths].map((key) => key.split("/", depth).join("/")));
  return [...paths];
}

async function fetchAll(
  { upstream }: Workstation,
  { upload: { volume } }: View,
  { listed }: MountState,
  paths: readonly string[],
  work = "",
): Promise<ReadonlyMap<string, Remote>> {
  const files = new Map<string, Remote>();
  for (const path of paths) {
    const archive = await upstream
      .stream("GET", UPLOAD_ROUTES.files, { query: { volume, path, ...(listed && { listed: "true" }) } })
      .catch(ifNotFound);
    for (const [name, remote] of archive ? await readArchive(archive, work) : [])
      files.set(path + name.slice(posix.basename(path).length), remote);
  }
  return files;
}

/** What a running container has removed or replaced since the listing is left for the exit of that container. */
function withContent(
  { upload }: View,
  { users }: MountState,
  listed: readonly Change[],
  files: ReadonlyMap<string, Remote>,
): readonly Change[] {
  return listed.flatMap((change) => {
    const { key, remote } = change;
    const fetched = files.get(change.key);
    if (remote === undefined || !needsContent(change)) return change;
    if (fetched && (fetched.mode & constants.S_IFMT) === (remote.mode & constants.S_IFMT))
      return { ...change, remote: { ...fetched, mtimeMs: remote.mtimeMs } };
    if (users.some(({ canWrite }) => canWrite)) return [];
    throw new Error(`the download lacks ${nameKeys(upload, [key])}`);
  });
}

/** For a copy with too many changes to list. The archive's times are too coarse to show a change. */
function compareWhole(view: View, state: MountState, files: ReadonlyMap<string, Remote>): readonly Change[] {
  const missing = state.versions.map(([key]) => [key, undefined] as const);
  return changesOf(view, state, new Map([...missing, ...files])).flatMap((change) => {
    if (isEdited(change)) return change;
    return change.remote && hasOtherMode(change)
      ? { ...change, remote: { ...change.remote, mtimeMs: undefined } }
      : [];
  });
}

/** @param wholes paths that may be a database, which must not get a part of another version */
async function checkUnmerged(
  { digests }: Workstation,
  view: View,
  state: MountState,
  changes: readonly Change[],
  wholes: readonly string[],
): Promise<void> {
  const remotes = new Map(changes.filter(isEdited).map(({ key, remote }) => [key, remote?.digest]));
  if (wholes.length === 0 || remotes.size === 0) return;
  const { changed, removed } = await digests.compare(view.files, visibleState(view, state).versions, (file) =>
    modeOf(view, file),
  );
  const units = new Set(wholes);
  // The changes that both sides have are checked one by one.
  const own = [...changed, ...removed].filter((key) => isAtOrBelowAny(key, units) && !remotes.has(key));
  if (own.length > 0)
    throw new Error(
      `you have changed ${nameKeys(view.upload, own)} beside the containers' files, and two copies are never merged`,
    );
}

async function withLocalDigests({ digests }: Workstation, { files }: View, changes: readonly Change[]) {
  const compared: Compared[] = [];
  for (const change of changes) {
    const own = files.get(change.key);
    compared.push({ ...change, local: own && (await digests.of(own)) });
  }
  return compared;
}

/** A file's setuid bit remains a change, which the next run undoes. */
function nextBaseline(
  { versions }: MountState,
  root: string,
  changes: readonly Change[],
): readonly Version[] {
  const next = new Map(versions.map((version) => [version[0], version]));
  for (const { key, remote } of changes) {
    if (remote === undefined) next.delete(key);
    else if (key !== root || next.has(key) || remote.digest !== DIRECTORY)
      next.set(key, [
        key,
        remote.digest,
        remote.mode & (remote.digest === DIRECTORY ? 0o7777 : 0o1777),
        remote.mtimeMs ?? null,
      ]);
  }
  return [...next.values()];
}
