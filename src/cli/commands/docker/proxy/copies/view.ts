// The local files that belong to a copy, beside the cluster's state of it.
import { type CopyState, DIRECTORY, isAtOrBelowAny } from "../../../../../contract/uploads/api.ts";
import type { CopyKind } from "../../../../../frameworks/docker/uploads/api.ts";
import { RESTART_ADVICE, type VolumeUpload } from "../upload.ts";
import { readIgnoreList } from "./ignore.ts";
import { type IsSkipped, type Listing, type LocalFile, scan } from "./scan.ts";

export interface View {
  readonly upload: VolumeUpload;
  readonly kind: CopyKind;
  readonly files: Listing;
  readonly isSkipped: IsSkipped;
  /** The paths in the volume that are left out, other than by the ignore list. */
  readonly skipped: readonly string[];
  again(): Promise<View>;
}

/** Data is uploaded whole. @param inner the paths in the volume that belong to other copies */
export async function viewOf(upload: VolumeUpload, kind: CopyKind, inner: readonly string[]): Promise<View> {
  const { real, subpath, hidden, nested = [], mounted, isFile } = upload;
  const skipped = new Set([
    ...inner,
    ...[...nested, ...(kind === "data" ? [] : hidden)].map((path) => `${subpath}/${path}`),
  ]);
  const list = kind === "data" || isFile ? undefined : readIgnoreList(real, mounted);
  const isIgnored: IsSkipped = (key, isDirectory) =>
    key !== subpath && list?.ignores(key.slice(subpath.length + 1), isDirectory) === true;
  const files = await scan(
    real,
    subpath,
    (key, isDirectory) => isIgnored(key, isDirectory) || skipped.has(key),
  );
  if (files.get(subpath)?.stats.isFile() === !isFile)
    throw new Error(
      `it is a ${isFile ? "directory" : "file"} now, but the container mounts a ${isFile ? "file" : "directory"}. ${RESTART_ADVICE}`,
    );
  return {
    upload,
    kind,
    files,
    isSkipped: (key, isDirectory) => isAtOrBelowAny(key, skipped) || isIgnored(key, isDirectory),
    skipped: [...skipped],
    again: () => viewOf(upload, kind, inner),
  };
}

/** Leaves out what is no part of the copy. */
export function visibleState<State extends CopyState>({ isSkipped }: View, state: State): State {
  const isVisible = (key: string) => !isSkipped(key, true);
  return {
    ...state,
    versions: state.versions.filter(([key, digest]) => !isSkipped(key, digest === DIRECTORY)),
    modified: state.modified.filter(isVisible),
    added: state.added.filter(isVisible),
  };
}

/** On macOS, Docker lets every user of a container write to a mounted directory. */
export function modeOf({ kind }: Pick<View, "kind">, { stats }: LocalFile): number {
  return (
    (stats.mode & 0o1777) |
    (process.platform === "darwin" && kind === "source" && stats.isDirectory() ? 0o777 : 0)
  );
}

export function localPathOf({ source, subpath }: VolumeUpload, key: string): string {
  return source + key.slice(subpath.length);
}
