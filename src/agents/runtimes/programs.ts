// Resolves a command's executable like execvp(3), so that a missing program fails the launch before anything starts.
import { access, constants, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { Account } from "./accounts.ts";

/** The default search path of execvp(3), plus the sbin directories. */
export const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/**
 * Returns the executable's path, or undefined if the account cannot execute any candidate. A name with a slash and an
 * empty PATH entry are resolved against `dir`.
 * @param account undefined for the current user
 */
export async function findProgram(
  name: string,
  path: string | undefined,
  dir: string,
  account: Account | undefined,
): Promise<string | undefined> {
  for (const candidate of candidatesOf(name, path, dir)) {
    if (await isExecutable(candidate, account)) return candidate;
  }
  return undefined;
}

/** The absolute paths that execvp(3) would try, in order. */
export function candidatesOf(name: string, path: string | undefined, dir: string): readonly string[] {
  if (name === "") return [];
  return name.includes("/")
    ? [resolve(dir, name)]
    : (path ?? DEFAULT_PATH).split(":").map((entry) => resolve(dir, join(entry, name)));
}

export async function isExecutable(path: string, account: Account | undefined): Promise<boolean> {
  try {
    const found = await stat(path);
    if (!found.isFile()) return false;
    if (account !== undefined) return mayExecute(found, account);
    await access(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Checks only the file's mode bits. Restrictions from parent directories or ACLs surface when the command starts. */
export function mayExecute(
  file: { readonly mode: number; readonly uid: number; readonly gid: number },
  account: Account,
): boolean {
  if (account.uid === 0) return (file.mode & 0o111) !== 0;
  if (file.uid === account.uid) return (file.mode & 0o100) !== 0;
  if (account.groups.includes(file.gid)) return (file.mode & 0o010) !== 0;
  return (file.mode & 0o001) !== 0;
}

/** Finds a host program on this process's PATH or in the system directories. */
export function findInstalled(name: string): Promise<string | undefined> {
  return findProgram(name, `${process.env.PATH ?? ""}:${DEFAULT_PATH}`, "/", undefined);
}
