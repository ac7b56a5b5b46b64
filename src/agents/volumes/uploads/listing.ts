// Lists every entry that tasks have changed in a copy, with the mode and the exact time that a tar archive lacks.
import { isUtf8 } from "node:buffer";
import { readlinkSync } from "node:fs";
import { INVALID_ENCODING, isAtOrBelowAny, type ListedEntry } from "../../../contract/uploads/api.ts";
import { isSameTime } from "../../../contract/uploads/file-time.ts";
import { pacer } from "../../../contract/uploads/pacer.ts";
import { unless } from "../../expected-errors.ts";
import { PERMISSION_BITS } from "../contents/handles.ts";
import { type Cursor, lstatAt } from "./cursor.ts";
import type { UploadRecord } from "./record.ts";
import { isLossyName, namesIn, type SurveyScope, type TaskChanges } from "./survey.ts";

/** @returns undefined if there are too many */
export async function listChanged(
  volume: Cursor,
  { paths }: UploadRecord,
  scope: SurveyScope,
  { modified, added }: TaskChanges,
  limit: number,
): Promise<readonly ListedEntry[] | undefined> {
  const skipped = new Set(scope.skipped);
  const changed = new Set([...modified, ...added]);
  if (changed.size >= limit) return undefined;
  const listed: ListedEntry[] = [];
  const seen = new Set<string>();
  const pause = pacer();
  const pending = [scope.path];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    await pause();
    if (listed.length >= limit) return undefined;
    if (skipped.has(path)) continue;
    const hostPath = volume.entry(path);
    const stats = lstatAt(hostPath);
    const isLossy = isLossyName(path, stats, seen) || (stats?.isSymbolicLink() && hasLossyTarget(hostPath));
    if (isLossy) listed.push([path, INVALID_ENCODING, 0, 0]);
    if (isLossy || stats === undefined) continue;
    seen.add(path);
    const bits = stats.mode & PERMISSION_BITS;
    const { mode, mtimeMs } = paths.get(path) ?? {};
    const isTouched =
      (!stats.isSymbolicLink() && (mode ?? bits) !== bits) ||
      !isSameTime(mtimeMs ?? stats.mtimeMs, stats.mtimeMs);
    if (isTouched || isAtOrBelowAny(path, changed) || (path === scope.path && !paths.has(path)))
      listed.push([path, stats.mode, stats.mtimeMs, stats.ctimeMs]);
    for (const name of stats.isDirectory() ? await namesIn(volume, path) : [])
      pending.push(`${path}/${name}`);
  }
  return listed;
}

function hasLossyTarget(hostPath = ""): boolean {
  const target = unless(["ENOENT", "EINVAL"], () => readlinkSync(hostPath, "buffer"));
  return target !== undefined && !isUtf8(target);
}
