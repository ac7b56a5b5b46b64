// Persists the framework id in a file, so that a restarted scheduler recovers its tasks.

import { readFile, rm } from "node:fs/promises";
import { replaceFile } from "../../../files/replace.ts";
import { hasCode } from "../../../kernel/errors.ts";
import type { PlatformFiles } from "../platform.ts";

export const realFiles: PlatformFiles = {
  async read(path) {
    try {
      return await readFile(path, "utf8");
    } catch (error) {
      if (hasCode(error, "ENOENT")) return undefined;
      throw error;
    }
  },
  async write(path, text) {
    await replaceFile(path, text);
  },
  remove: (path) => rm(path, { force: true }),
};

/** Returns undefined before the first subscription. */
export async function readFrameworkId(files: PlatformFiles, path: string): Promise<string | undefined> {
  return (await files.read(path))?.trim() || undefined;
}

export function writeFrameworkId(files: PlatformFiles, path: string, id: string): Promise<void> {
  return files.write(path, `${id}\n`);
}
