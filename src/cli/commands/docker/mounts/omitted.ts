// Finds the local paths that an ignore list has kept out of a copy.
import { lineageOf } from "../../../../contract/uploads/api.ts";
import { trackedFiles } from "../proxy/copies/git.ts";
import { IGNORE_FILE, readIgnoreList } from "../proxy/copies/ignore.ts";
import { isEmpty, lstatIfPresent, scan } from "../proxy/copies/scan.ts";

/** The files are only listed, so the limits of an upload do not apply. */
export const NO_LIMITS = { bytes: Infinity, entries: Infinity };

/** @returns the outermost relative paths, a directory's with a trailing slash */
export async function omittedPaths(directory: string): Promise<readonly string[]> {
  if (lstatIfPresent(`${directory}/${IGNORE_FILE}`) === undefined) return [];
  const { ignores } = readIgnoreList(directory);
  const omitted: string[] = [];
  await scan(
    directory,
    "",
    (rest, isDirectory) => {
      const isOmitted = rest !== "" && ignores(rest.slice(1), isDirectory);
      if (isOmitted) omitted.push(rest.slice(1) + (isDirectory ? "/" : ""));
      return isOmitted;
    },
    NO_LIMITS,
  );
  return omitted.sort();
}

/**
 * The release with log format 12 applied .dockerignore to mounts. A copy lacks those paths until the next upload, so a
 * download must leave them in place. Where containers have their own directory, only the files that git tracks join it.
 * @param fresh the download
 * @param uploaded the paths of the copy's baseline. All paths are relative, with a leading slash.
 */
export async function formerlyOmitted(
  directory: string,
  fresh: string,
  uploaded: ReadonlySet<string>,
): Promise<(rest: string, isDirectory: boolean) => boolean> {
  const { ignores } = readIgnoreList(directory, undefined, ".dockerignore");
  const tracked = new Set((await trackedFiles(directory, ".")).flatMap(lineageOf));
  return (rest, isDirectory) => {
    const path = rest.slice(1);
    if (path === "" || uploaded.has(rest) || !ignores(path, isDirectory)) return false;
    const parent = lineageOf(path).at(-2);
    return (parent === undefined || !ignores(parent, true) || tracked.has(path)) && isEmpty(fresh + rest);
  };
}
