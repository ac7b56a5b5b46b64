// Replaces the small files that an agent writes at every start. The agent must also start on a full disk, because only
// it can delete volumes and sandboxes.
import { replaceFile } from "../../files/replace.ts";
import { isDiskFull } from "../../kernel/errors.ts";

/**
 * Replaces the file by rename.
 * @returns false if the disk is full, in which case the file is unchanged
 */
export async function replaceUnlessFull(path: string, text: string): Promise<boolean> {
  try {
    await replaceFile(path, text, { mode: 0o600, isDurable: false });
    return true;
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    return false;
  }
}
