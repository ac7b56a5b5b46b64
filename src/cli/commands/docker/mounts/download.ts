// `tepui docker download`: copies the cluster's version of a bind mount to this machine. It replaces a destination as a whole,
// and keeps the former one beside it.

import { existsSync } from "node:fs";
import { access, constants, cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import type { Command } from "commander";
import { isAtOrBelow, isKeepFile, type Version } from "../../../../contract/uploads/api.ts";
import { ifNotFound } from "../../../../frameworks/docker/http/errors.ts";
import { KINDS, type MountState, UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { errorMessage, hasCode } from "../../../../kernel/errors.ts";
import { pushAll } from "../../../../kernel/lists.ts";
import { type Setting, withSettings } from "../../../flags/settings.ts";
import { print } from "../../../output/terminal.ts";
import { resolveLinks } from "../proxy/binds.ts";
import { hasTaskChanges, isSeeded } from "../proxy/copies/data.ts";
import { type IgnoreList, readIgnoreList } from "../proxy/copies/ignore.ts";
import {
  DOWNLOAD_PREFIX,
  type IsSkipped,
  isEmpty,
  lstatIfPresent,
  namesIn,
  SOURCE_LIMITS,
  scan,
  UPLOAD_LIMITS,
} from "../proxy/copies/scan.ts";
import { requireState, retryWhileStale, sendBaseline } from "../proxy/copies/send.ts";
import { namePaths } from "../proxy/copies/warnings.ts";
import { wasReturned } from "../proxy/returned.ts";
import type { Workstation } from "../proxy/workstation.ts";
import { extractAs } from "./extract.ts";
import {
  absolutePath,
  type Located,
  locate,
  MOUNT_SETTINGS,
  type MountFlags,
  openSession,
  refreshProxy,
  type Session,
  warn,
} from "./locate.ts";
import { formerlyOmitted, NO_LIMITS } from "./omitted.ts";
import { swap } from "./swap.ts";

interface DownloadFlags extends MountFlags {
  readonly overwrite?: boolean;
}

const settings: readonly Setting[] = [
  ...MOUNT_SETTINGS,
  {
    flags: "--overwrite",
    description: "replace a destination that is not empty, as a whole. The former one is kept beside it",
    variable: "TEPUI_DOCKER_OVERWRITE",
  },
];

export function addDownloadCommand(parent: Command): void {
  const command = parent
    .command("download")
    .description("copy the containers' version of a bind mount to this machine")
    .argument("<path>", "the mount's source on this machine, or a path in it")
    .argument("[destination]", "the directory or file to write (default: the path itself)");
  withSettings(command, settings).action(
    async (path: string, destination: string | undefined, flags: DownloadFlags) => {
      const session = await openSession(flags);
      const source = await absolutePath(path);
      print(await download(session, source, await resolveLinks(resolve(destination ?? source)), flags));
    },
  );
}

/** @returns the lines to print */
export async function download(session: Session, source: string, to: string, flags: DownloadFlags) {
  const real = await resolveLinks(source);
  const workingDirectory = process.cwd();
  const isRecorded = flags.project === undefined && wasReturned(session, real) && existsSync(real);
  if (!isRecorded) checkVacant(to, flags);
  const copy = await locate(session, source, flags.project).catch((error: unknown) =>
    isRecorded ? ifNotFound(error) : Promise.reject(error),
  );
  const isReturned = isRecorded && (copy === undefined || (await partsOf(session, copy)).every(isSettled));
  const lines = isReturned ? [`The output of docker run was already returned to ${source}.`] : [];
  if (isReturned && to === real) return lines;
  checkVacant(to, flags);
  if (to !== real && !isVacant(to) && [real, workingDirectory].some((each) => isAtOrBelow(each, to)))
    throw new Error(`${to} would be replaced as a whole: name a directory in it`);
  const { former, skipped, warnings } = await (copy
    ? downloadCopy(session, copy, to)
    : copyReturned(real, to));
  await refreshProxy(session);
  for (const warning of warnings) warn(warning);
  if (isAtOrBelow(workingDirectory, to)) warn('your shell is still in the former directory: run cd "$PWD"');
  for (const entry of skipped)
    lines.push(
      `Skipped ${JSON.stringify(basename(to) + entry)}: it is a special file, or a link to the outside.`,
    );
  lines.push(`Copied ${source}${copy ? ` from the volume ${copy.volume}` : ""} to ${to}.`);
  if (former) lines.push(`What was there before is now ${former}. Delete it when you no longer need it.`);
  return lines;
}

function checkVacant(to: string, flags: DownloadFlags): void {
  if (flags.overwrite !== true && !isVacant(to))
    throw new Error(`${to} is not empty: name another destination, or pass --overwrite`);
}

function isSettled({ state }: Part): boolean {
  return state !== undefined && KINDS[state.reason ?? "unknown"] === "source" && !hasTaskChanges(state);
}

/** A copy, or one that is nested in it. */
interface Part {
  readonly volume: string;
  readonly subpath: string;
  /** Its place in the download: "", or with a leading slash. */
  readonly rest: string;
  readonly state: MountState;
}

/** Nothing changes at the destination until all of the download is on the disk. */
export async function downloadCopy(workstation: Workstation, copy: Located, to: string) {
  const warnings = copy.resolution.Warning === undefined ? [] : [copy.resolution.Warning];
  const isReplacing = !isVacant(to);
  const parts = await partsOf(workstation, copy);
  const { fresh, former, cleanUp } = await stage(to);
  const skipped: string[] = [];
  try {
    checkWriters(copy, parts, isReplacing);
    for (const part of parts) pushAll(skipped, await fetchPart(workstation, copy, part, fresh));
    const after = await partsOf(workstation, copy);
    if (
      JSON.stringify(parts.map(({ state }) => state.versions)) !==
      JSON.stringify(after.map(({ state }) => state.versions))
    )
      throw new Error(
        `an upload has changed the copy of ${copy.source} during the download: repeat the command`,
      );
    const writers = checkWriters(copy, [...parts, ...after], isReplacing);
    if (writers.length > 0)
      warnings.push(
        `${copy.source} is mounted by running containers: ${namePaths(writers)}. A copy of a running database may be corrupt: stop it, and download again`,
      );
    const kept = to === copy.real ? await localOnly(copy, parts, fresh, skipped) : keepFilesIn(to);
    const baselines =
      to === copy.real
        ? await Promise.all(parts.map((part) => baselineOf(workstation, part, parts, fresh, kept)))
        : [];
    swap(fresh, to, former, kept);
    // The copy is complete even if the volume's disk is full.
    for (const baseline of baselines)
      await (baseline && rebase(workstation, copy, baseline))?.catch((error: unknown) =>
        warnings.push(`the cluster has not recorded the download: ${errorMessage(error)}`),
      );
  } finally {
    await cleanUp();
  }
  return { former: lstatIfPresent(former) && former, skipped, warnings };
}

/** Stands in for the download of output whose volume has been removed. */
async function copyReturned(real: string, to: string): ReturnType<typeof downloadCopy> {
  const files = await scan(real, "", (rest) => real + rest === to, NO_LIMITS);
  const { fresh, former, cleanUp } = await stage(to);
  try {
    for (const [rest, { path, stats }] of files)
      if (stats.isDirectory()) await mkdir(fresh + rest, { recursive: true, mode: stats.mode | 0o700 });
      else await cp(path, fresh + rest, { verbatimSymlinks: true, preserveTimestamps: true });
    swap(fresh, to, former, keepFilesIn(to));
  } finally {
    await cleanUp();
  }
  return { former: lstatIfPresent(former) && former, skipped: [], warnings: [] };
}

async function stage(to: string) {
  await mkdir(dirname(to), { recursive: true });
  const work = await mkdtemp(join(dirname(to), DOWNLOAD_PREFIX));
  // A directory of another user, as from a local Docker, can be renamed only within its parent.
  const isMovable = await access(to, constants.W_OK).then(
    () => true,
    (error: unknown) => hasCode(error, "ENOENT"),
  );
  const fresh = join(work, ".new", basename(to));
  const former = isMovable ? join(work, basename(to)) : `${work}-former`;
  await writeFile(join(work, ".gitignore"), "*\n");
  async function cleanUp(): Promise<void> {
    await rm(dirname(fresh), { recursive: true, force: true });
    if (!isMovable || isVacant(former)) await rm(work, { recursive: true, force: true });
  }
  return { fresh, former, cleanUp };
}

function keepFilesIn(directory: string): readonly string[] {
  return isEmpty(directory)
    ? namesIn(directory)
        .filter(isKeepFile)
        .map((name) => `/${name}`)
    : [];
}

function isVacant(path: string): boolean {
  const stats = lstatIfPresent(path);
  return stats?.isFile() ? stats.size === 0 : isEmpty(path);
}

async function partsOf(
  workstation: Workstation,
  { volume, subpath, resolution: { Nested = [] } }: Located,
): Promise<readonly Part[]> {
  const places = [
    { volume, subpath, rest: "" },
    ...Nested.map(({ Volume, Subpath, Rest }) => ({ volume: Volume, subpath: Subpath, rest: Rest })),
  ];
  const parts = await Promise.all(
    places.map(async (place) => ({ ...place, state: await requireState(workstation, place) })),
  );
  return parts.filter(({ rest, state }) => rest === "" || isSeeded(state));
}

/** @returns the running containers that can write to the copy @throws Error if their data would replace the local files */
function checkWriters({ source }: Located, parts: readonly Part[], isReplacing: boolean): readonly string[] {
  const writersOf = (some: readonly Part[]) => [
    ...new Set(
      some.flatMap(({ state }) => state.users).flatMap(({ name, canWrite }) => (canWrite ? name : [])),
    ),
  ];
  const ofData = writersOf(parts.filter(({ state }) => KINDS[state.reason ?? "unknown"] !== "source"));
  if (isReplacing && ofData.length > 0)
    throw new Error(
      `${source} is mounted by running containers: ${namePaths(ofData)}. Stop them first, or name an empty destination`,
    );
  return writersOf(parts);
}

async function fetchPart(
  { upstream }: Workstation,
  copy: Located,
  { volume, subpath, rest }: Part,
  fresh: string,
): Promise<readonly string[]> {
  if (rest !== "" && volume === copy.volume && subpath === copy.subpath + rest) return [];
  // The outer copy may have a symlink on the way.
  if ((await resolveLinks(dirname(fresh + rest))) !== dirname(fresh + rest))
    throw new Error(`a symbolic link is in the way of ${copy.source}${rest}`);
  await rm(fresh + rest, { recursive: true, force: true });
  const archive = await upstream.stream("GET", UPLOAD_ROUTES.files, { query: { volume, path: subpath } });
  return (await extractAs(archive, fresh + rest)).map((entry) => rest + entry);
}

function ignoreListOf({ state }: Part, directory: string): IgnoreList | undefined {
  return KINDS[state.reason ?? "unknown"] === "data" ? undefined : readIgnoreList(directory);
}

/** The local paths that stay: the repository, and what was never uploaded, unless containers have their own. */
async function localOnly(
  { real, isFile }: Located,
  [outer, ...nested]: readonly Part[],
  fresh: string,
  skipped: readonly string[],
) {
  if (outer === undefined || isFile || lstatIfPresent(fresh)?.isDirectory() !== true) return [];
  const kept = skipped.filter((rest) => lstatIfPresent(real + rest) !== undefined);
  try {
    const list = ignoreListOf(outer, real);
    const uploaded = new Set(outer.state.versions.map(([key]) => key.slice(outer.subpath.length)));
    // No release has uploaded anything with an invalid list.
    const wasOmitted = list && (await formerlyOmitted(real, fresh, uploaded).catch(() => undefined));
    await scan(
      real,
      "",
      (rest, isDirectory) => {
        const isRepository = list !== undefined && basename(rest) === ".git";
        const isLocal =
          isKeepFile(rest) ||
          wasOmitted?.(rest, isDirectory) === true ||
          (rest !== "" && list?.ignores(rest.slice(1), isDirectory) === true);
        if (isRepository || (isLocal && isEmpty(fresh + rest))) kept.push(rest);
        return isRepository || isLocal;
      },
      NO_LIMITS,
    );
  } catch {
    // What cannot be read stays in the former directory.
  }
  // A nested copy is replaced even if it is empty.
  return kept.filter(
    (rest) =>
      isKeepFile(rest) ||
      !nested.some((part) => isAtOrBelow(part.rest, rest) || isAtOrBelow(rest, part.rest)),
  );
}

/** @returns undefined if the part exceeds the limits of uploads, so that it cannot be compared anyway */
async function baselineOf(
  { digests }: Workstation,
  part: Part,
  parts: readonly Part[],
  fresh: string,
  kept: readonly string[],
) {
  const { subpath, state } = part;
  const others = [...parts.map(({ rest }) => rest), ...kept].filter((rest) =>
    rest.startsWith(`${part.rest}/`),
  );
  const skipped = new Set([...state.inner, ...others.map((rest) => subpath + rest.slice(part.rest.length))]);
  const list = ignoreListOf(part, fresh + part.rest);
  const isSkipped: IsSkipped = (key, isDirectory) =>
    skipped.has(key) ||
    (key !== subpath && list?.ignores(key.slice(subpath.length + 1), isDirectory) === true);
  const limits = KINDS[state.reason ?? "unknown"] === "source" ? SOURCE_LIMITS : UPLOAD_LIMITS;
  const files = await scan(fresh + part.rest, subpath, isSkipped, limits).catch(() => undefined);
  if (files === undefined) return undefined;
  const versions: Version[] = [];
  for (const [key, file] of files) versions.push([key, await digests.of(file), file.stats.mode & 0o1777]);
  return { part, versions, skipped: [...skipped] };
}

/** Only after the swap: with the new baseline, the former files would look like edits, and be uploaded. */
async function rebase(
  workstation: Workstation,
  { source }: Located,
  { part, ...fields }: { part: Part; versions: readonly Version[]; skipped: readonly string[] },
) {
  await retryWhileStale(async () => {
    const { revision } = await requireState(workstation, part);
    await sendBaseline(workstation, { ...part, source: source + part.rest }, { ...fields, revision });
  });
}
