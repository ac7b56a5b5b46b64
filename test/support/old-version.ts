// Released versions of Tepui, taken from the repository's history, for upgrade tests.
import { execFile } from "node:child_process";
import { mkdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

export const CHECKOUT = join(import.meta.dirname, "../..");
const run = promisify(execFile);

/**
 * Unpacks the sources of a commit into a new directory and links the current node_modules.
 * @returns the directory
 * @throws Error if the clone lacks the commit
 */
export async function unpackVersion(revision: string, directory: string): Promise<string> {
  await mkdir(directory, { recursive: true });
  const archive = join(directory, "sources.tar");
  await run("git", [
    "-C",
    CHECKOUT,
    "archive",
    "--output",
    archive,
    revision,
    "src",
    "bin",
    "package.json",
  ]).catch((cause: unknown) => {
    const why = `the history lacks ${revision}: this test needs a clone with the full history`;
    throw new Error(`${why} (git fetch --unshallow)`, { cause });
  });
  await run("tar", ["-xf", archive, "-C", directory]);
  await rm(archive);
  await symlink(join(CHECKOUT, "node_modules"), join(directory, "node_modules"));
  return directory;
}

/** The program and arguments that run `tepui` from the sources in a directory. */
export function commandOf(directory: string): readonly string[] {
  return [process.execPath, "--disable-warning=ExperimentalWarning", join(directory, "src/cli/main.ts")];
}
