// The agent creates missing subpaths and mount points in a volume. They must not keep the image of a task that starts later
// from filling it, so they get a modification time that marks them until a task writes to them.
import { type FileHandle, lstat, opendir } from "node:fs/promises";
import { orElse } from "../../expected-errors.ts";
import { VOLUME_PLACEHOLDERS_MAX } from "../../limits.ts";
import { inside, withDirectory } from "./handles.ts";

/** 2000-01-01T00:00:02Z, which FAT and SMB can store too. Reproducible builds use other times. */
export const PLACEHOLDER_SECONDS = 946_684_802;

/** Whether the directory holds nothing but placeholders. */
export async function isUnused(dir: FileHandle): Promise<boolean> {
  return (await countPlaceholders(dir, { left: VOLUME_PLACEHOLDERS_MAX })) !== undefined;
}

export function isPlaceholderAt(path: string): Promise<boolean> {
  return isPlaceholder(Buffer.from(path), { left: VOLUME_PLACEHOLDERS_MAX });
}

/** Returns undefined at the first entry that is not a placeholder. */
async function countPlaceholders(dir: FileHandle, budget: { left: number }): Promise<number | undefined> {
  let count = 0;
  for await (const { name } of await opendir(inside(dir))) {
    if (--budget.left < 0 || !(await isPlaceholder(inside(dir, name), budget))) return undefined;
    count++;
  }
  return count;
}

async function isPlaceholder(path: Buffer, budget: { left: number }): Promise<boolean> {
  const stats = await lstat(path).catch(orElse(undefined, "ENOENT"));
  const isMarked = stats?.mtimeMs === PLACEHOLDER_SECONDS * 1_000;
  if (stats?.isDirectory() !== true) return isMarked && stats?.size === 0;
  // Creating a placeholder changes the time of its parent.
  const count = await withDirectory(path, (dir) => countPlaceholders(dir, budget));
  return count !== undefined && (count > 0 || isMarked);
}
