// Replaces the small files that an agent writes at every start. The agent must also start on a full disk, because only
// it can delete volumes and sandboxes.
import { rename, rm, writeFile } from "node:fs/promises";
import { isDiskFull } from "../../kernel/errors.ts";

/**
 * Replaces the file by rename.
 * @returns false if the disk is full, in which case the file is unchanged
 */
export async function replaceUnlessFull(path: string, text: string): Promise<boolean> {
  try {
    await writeFile(`${path}.tmp`, text, { mode: 0o600 });
    await rename(`${path}.tmp`, path);
    return true;
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    await rm(`${path}.tmp`, { force: true });
    return false;
  }
}
