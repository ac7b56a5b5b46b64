// Tells the user where the containers' copy of a mounted path differs from the local one.
import { posix } from "node:path";
import { isKeepFile, UPLOAD_ROOT, type UploadState } from "../../../../contract/uploads/api.ts";
import { shellWord } from "../../../../kernel/text/shell-word.ts";
import type { LocalBind } from "./binds.ts";
import { namesIn } from "./scan.ts";
import type { VolumeUpload } from "./upload.ts";
import type { Upstream } from "./upstream.ts";

const NAMED_PATHS_MAX = 5;

export function namePaths(paths: readonly string[]): string {
  const more = paths.length > NAMED_PATHS_MAX ? ` and ${paths.length - NAMED_PATHS_MAX} more` : "";
  return paths.slice(0, NAMED_PATHS_MAX).join(", ") + more;
}

export function describeNewVolume({ source, volume }: VolumeUpload): string {
  return `What containers write to ${source} stays in the volume ${volume}. To copy it back: tepui docker download ${shellWord(source)}`;
}

/** Names the local files that the containers do not get. */
export function describeKept(
  { source, real, subpath }: VolumeUpload,
  { kept, taskDirectories }: UploadState,
): string | undefined {
  const pathOf = (key: string) => source + key.slice(subpath.length);
  const present = taskDirectories.filter((key) => hasFiles(real + key.slice(subpath.length)));
  if (present.length + kept.length === 0) return undefined;
  const remedy =
    kept[0] === undefined
      ? "To change the container's files, use docker cp"
      : `Edits of a file follow again once both copies are equal. Copy yours with docker cp, or take the container's: tepui docker download --overwrite ${shellWord(pathOf(kept[0]))}`;
  return `A container has written ${namePaths([...kept, ...present].map(pathOf))}, so your copy is not uploaded. ${remedy}`;
}

function hasFiles(directory: string): boolean {
  try {
    return namesIn(directory).some((name) => !name.startsWith("."));
  } catch {
    // A local Docker may have given the directory to another user.
    return true;
  }
}

/** Guesses from its name whether a missing source should be a file. */
export function looksLikeFile(source: string): boolean {
  return !["", ".d"].includes(posix.extname(source));
}

/** For a source that is missing, or that the user has replaced with an empty directory. */
export async function describeAbsent(
  upstream: Upstream,
  bind: LocalBind,
  { volume, subpath }: VolumeUpload,
  state: UploadState,
): Promise<string | undefined> {
  const { source, stats, isReadOnly } = bind;
  if (!state.hasFiles)
    return stats === undefined && (isReadOnly || looksLikeFile(source))
      ? `${source} does not exist, so it is mounted as an empty directory`
      : undefined;
  if (stats !== undefined && !(await isEmptyAndNew(upstream, bind, volume))) return undefined;
  const root = source.slice(0, source.length - (subpath.length - UPLOAD_ROOT.length));
  return (
    `${source} ${stats === undefined ? "does not exist" : "is empty"} on this machine, but its volume has data, and the container gets what earlier containers wrote. ` +
    `To delete the data of ${root}, remove its containers and run: docker volume rm ${volume}`
  );
}

async function isEmptyAndNew(upstream: Upstream, { real, stats }: LocalBind, volume: string) {
  if (stats?.isDirectory() !== true || hasFiles(real) || !namesIn(real).every(isKeepFile)) return false;
  const { CreatedAt } = await upstream.json<{ CreatedAt: string }>("GET", `/volumes/${volume}`);
  // Some file systems have no birth time, and CreatedAt has whole seconds.
  return (stats.birthtimeMs || stats.ctimeMs) > Date.parse(CreatedAt) + 1_000;
}
