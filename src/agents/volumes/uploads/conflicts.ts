// Finds the changes of an upload that would overwrite or mix with those of tasks.
import { DIRECTORY, isAtOrBelowAny, lineageOf, type UploadManifest } from "../../../contract/uploads/api.ts";
import type { Cursor } from "./cursor.ts";
import type { Recorded, UploadRecord } from "./record.ts";
import { digestAt, type TaskChanges } from "./survey.ts";

export async function findConflicts(
  volume: Cursor,
  { paths }: UploadRecord,
  { modified, added }: TaskChanges,
  { guarded, removed, overwrites }: Pick<UploadManifest, "guarded" | "removed" | "overwrites">,
  staged: ReadonlyMap<string, Recorded>,
): Promise<readonly string[]> {
  const changed = new Set([...modified, ...added]);
  const guards = new Set(guarded);
  const conflicts = [...changed].filter((path) => isAtOrBelowAny(path, guards));
  if (conflicts.length > 0 || changed.size === 0) return conflicts;
  const parents = new Set(added.flatMap((path) => lineageOf(path).slice(0, -1)));
  for (const path of [...staged.keys(), ...removed]) {
    const [incoming, base] = [staged.get(path)?.digest, paths.get(path)?.digest];
    const isFile = incoming !== undefined && incoming !== DIRECTORY;
    if (!isAtOrBelowAny(path, changed) && !(isFile && parents.has(path))) continue;
    const blocker = incoming === undefined ? undefined : await findBlocker(volume, path, staged);
    const expected = [incoming, base].filter((digest) => digest !== undefined);
    const current = await digestAt(volume, path, expected);
    // Not even the client's authority deletes a directory that tasks have filled.
    const isLost =
      current === DIRECTORY
        ? isFile
        : current !== undefined && !expected.includes(current) && overwrites !== true;
    if (blocker !== undefined || isLost) conflicts.push(blocker ?? path);
  }
  return [...new Set(conflicts)];
}

/** A task's file or symlink where the entry needs a directory. If the upload has that directory, it is checked itself. */
async function findBlocker(volume: Cursor, path: string, staged: ReadonlyMap<string, Recorded>) {
  for (const parent of lineageOf(path).slice(0, -1))
    if (
      !staged.has(parent) &&
      volume.directory(parent) === undefined &&
      (await digestAt(volume, parent, [])) !== undefined
    )
      return parent;
  return undefined;
}
