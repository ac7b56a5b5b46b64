// What containers have changed in a copy, and which of those changes cannot come back.
import { constants } from "node:fs";
import {
  DIRECTORY,
  INVALID_ENCODING,
  isAtOrBelow,
  isAtOrBelowAny,
  isUploadPath,
  type Version,
} from "../../../../../contract/uploads/api.ts";
import type { MountState } from "../../../../../frameworks/docker/uploads/api.ts";
import { shellWord } from "../../../../../kernel/text/shell-word.ts";
import { repositoryOf } from "../copies/git.ts";
import { DOWNLOAD_PREFIX, lstatIfPresent } from "../copies/scan.ts";
import type { Scope } from "../copies/view.ts";
import { idOf, type Notice, nameKeys } from "../copies/warnings.ts";
import type { VolumeUpload } from "../upload.ts";

/** The digest of content that has not been downloaded. */
export const UNREAD = "unread";

/** An entry of the cluster's copy. */
export interface Remote {
  readonly digest: string;
  /** With the type. */
  readonly mode: number;
  /** Undefined where a change of it cannot be detected. */
  readonly mtimeMs?: number | undefined;
  /** Where its content has been downloaded to. */
  readonly file?: string;
  readonly target?: string;
}

/** A path that differs from the baseline. Each side is undefined where the path is missing. */
export interface Change {
  readonly key: string;
  readonly base: Version | undefined;
  readonly remote: Remote | undefined;
}

export function isEdited({ base, remote }: Change): boolean {
  return remote?.digest !== base?.[1];
}

export function hasOtherMode({ base, remote }: Change): boolean {
  const isLink = remote === undefined || (remote.mode & constants.S_IFMT) === constants.S_IFLNK;
  return !isLink && typeof base?.[2] === "number" && base[2] !== (remote.mode & 0o7777);
}

export function realPathOf({ real, subpath }: VolumeUpload, key: string): string {
  return real + key.slice(subpath.length);
}

/** The cluster chooses the paths. A directory precedes its entries. */
export function changesOf(
  { upload, isSkipped }: Scope,
  { versions }: MountState,
  remotes: ReadonlyMap<string, Remote | undefined>,
): readonly Change[] {
  const baseline = new Map(versions.map((version) => [version[0], version]));
  return [...remotes.keys()].sort().flatMap((key) => {
    if (!isUploadPath(key) || !isAtOrBelow(key, upload.subpath))
      throw new Error(`the cluster has sent the invalid path ${JSON.stringify(key)}`);
    const [base, remote] = [baseline.get(key), remotes.get(key)];
    return isSkipped(key, (remote?.digest ?? base?.[1]) === DIRECTORY) ? [] : { key, base, remote };
  });
}

export function listedChanges(scope: Scope, state: MountState): readonly Change[] {
  const { versions, modified, added, listed } = state;
  if (listed === undefined) return [];
  const [edited, digests] = [
    new Set([...modified, ...added]),
    new Map(versions.map(([key, digest]) => [key, digest])),
  ];
  const remotes = new Map<string, Remote | undefined>(modified.map((key) => [key, undefined]));
  for (const [key, mode, mtimeMs] of listed) {
    if (remotes.get(key)?.mode === INVALID_ENCODING) continue;
    const known = isAtOrBelowAny(key, edited) ? undefined : digests.get(key);
    const digest = (mode & constants.S_IFMT) === constants.S_IFDIR ? DIRECTORY : (known ?? UNREAD);
    remotes.set(key, { digest, mode, mtimeMs });
  }
  return changesOf(scope, state, remotes);
}

const REASONS = {
  special: "sockets, FIFOs and devices",
  setuid: "setuid and setgid bits",
  repository: "changes to a repository's configuration, which can make git run programs",
  encoding: "names and link targets that are not valid UTF-8",
  reserved: `names that start with ${DOWNLOAD_PREFIX}`,
};
export type Refusals = ReadonlyMap<string, keyof typeof REASONS>;

/** The parts of a git directory that name no programs. */
const GIT_DATA =
  /^\/((objects|refs|logs|reftable|rr-cache|lfs|modules|worktrees)\/.+|index|sharedindex\.\w+|packed-refs|shallow|gc\.\w+|info\/(refs|exclude)|HEAD|[A-Z]+(_[A-Z]+)+)$/s;
const NESTED_GIT_PROGRAMS =
  /^\/(modules|worktrees)\/(.*\/)?(config(\.worktree)?$|commondir$|gitdir$|hooks\/|rebase-|sequencer\/)/is;

export function findRefusals(upload: VolumeUpload, changes: readonly Change[]): Refusals {
  const edited = new Set(changes.filter(isEdited).map(({ key }) => key));
  function isGuarded(change: Change, type: number): boolean {
    const repository = repositoryOf(change.key) ?? "";
    if (repository === "" || !(isEdited(change) || hasOtherMode(change))) return false;
    if (isAtOrBelow(repository, upload.subpath) && !lstatIfPresent(realPathOf(upload, repository)))
      return false;
    // A repository that was removed or replaced stays whole.
    if (edited.has(repository)) return true;
    if (type === constants.S_IFDIR && (change.base?.[1] ?? DIRECTORY) === DIRECTORY) return false;
    if (change.remote === undefined && change.base?.[1] === DIRECTORY) return false;
    const rest = change.key.slice(repository.length);
    return type === constants.S_IFLNK || !GIT_DATA.test(rest) || NESTED_GIT_PROGRAMS.test(rest);
  }
  function reasonOf(change: Change): keyof typeof REASONS | undefined {
    const { mode = constants.S_IFREG } = change.remote ?? {};
    const type = mode & constants.S_IFMT;
    if (mode === INVALID_ENCODING) return "encoding";
    if (change.key.slice(upload.subpath.length).includes(`/${DOWNLOAD_PREFIX}`)) return "reserved";
    if (![constants.S_IFREG, constants.S_IFDIR, constants.S_IFLNK].includes(type)) return "special";
    if (isGuarded(change, type)) return "repository";
    return type === constants.S_IFREG && mode & 0o6000 ? "setuid" : undefined;
  }
  return new Map(
    changes.flatMap((change) =>
      [reasonOf(change)].flatMap((reason) => (reason ? [[change.key, reason] as const] : [])),
    ),
  );
}

/** The refused changes that the next run undoes. A file with a refused name exists nowhere else, so it stays. */
export function discardable(refusals: Refusals): readonly string[] {
  return [...refusals].flatMap(([key, reason]) =>
    reason === "encoding" || reason === "reserved" ? [] : key,
  );
}

export function describeRefusals(upload: VolumeUpload, refusals: Refusals): Notice {
  const parts = [...Map.groupBy([...refusals], ([, reason]) => reason)].map(
    ([reason, found]) =>
      `${REASONS[reason]} (${nameKeys(
        upload,
        found.map(([key]) => key),
      )})`,
  );
  const [keys, word] = [discardable(refusals), shellWord(upload.source)];
  const advice =
    keys.length < refusals.size
      ? `Rename them in another container, or delete them with \`tepui docker upload ${word}\``
      : `The next run starts without them. To see the copy before that, run \`tepui docker download ${word} DEST\``;
  const text = `Some output cannot be downloaded, and stays in the volume ${upload.volume}: ${parts.join("; ")}. ${advice}`;
  return { text, change: { path: `output ${upload.source}`, id: idOf(keys) } };
}
