// Writes files that only the executor's user can read.
import { mkdir, mkdtemp, readlink, rename, rm, symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { hasCode } from "../../../kernel/errors.ts";

/** The symbolic link to the directory with the current set of files. */
const CURRENT = "current";

/** For files that no program reads yet. */
export async function writePrivateFiles(
  directory: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (const [name, text] of Object.entries(files))
    await writeFile(join(directory, basename(name)), text, { mode: 0o600 });
}

/**
 * Replaces all files with one rename, so that a certificate is never beside another's key. `NAME` is a link to `current/NAME`.
 * The old files are then deleted, which is what makes a program that watches them load the new ones.
 */
export async function replaceFileSet(
  directory: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const current = join(directory, CURRENT);
  const previous = await readlink(current).catch(() => undefined);
  const next = await mkdtemp(join(directory, "files-"));
  await writePrivateFiles(next, files);
  await symlink(basename(next), `${next}.link`);
  await rename(`${next}.link`, current);
  for (const name of Object.keys(files).map((each) => basename(each)))
    await symlink(join(CURRENT, name), join(directory, name)).catch((error) => {
      if (!hasCode(error, "EEXIST")) throw error;
    });
  if (previous !== undefined) await rm(join(directory, previous), { recursive: true });
}
