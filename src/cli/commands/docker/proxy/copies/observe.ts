// Chooses the kind of a new copy from what can be seen on this machine.
import { basename, dirname } from "node:path";
import { isKeepFile } from "../../../../../contract/uploads/api.ts";
import type { Reason } from "../../../../../frameworks/docker/uploads/api.ts";
import { ANY_NAME, ignoredAmong, trackedFiles } from "./git.ts";
import { isEmpty, lstatIfPresent } from "./scan.ts";

/**
 * An ignored file stays undecided, since it is as often a configuration as a database.
 * @param isMirrored the container leaves nothing in the cluster: it only reads the path, or its output is downloaded
 */
export async function observe(real: string, isMirrored: boolean): Promise<Reason> {
  const stats = lstatIfPresent(real);
  if (stats === undefined) return isMirrored ? "read-only" : "empty";
  const [tracked, ignored] = await Promise.all([
    stats.isDirectory() ? trackedFiles(real, ".") : trackedFiles(dirname(real), basename(real)),
    ignoredAmong(real, stats.isDirectory() ? [ANY_NAME] : []),
  ]);
  const isTracked = tracked.some((path) => stats.isFile() || !isKeepFile(path));
  if (isTracked && ignored.size === 0) return "tracked";
  if (isMirrored) return "read-only";
  if (isEmpty(real)) return "empty";
  return ignored.size > 0 && !isTracked ? "ignored" : "unknown";
}
